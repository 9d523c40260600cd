// The files, folders and programs that the copier works with. All functions block, and throw.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "reactor/fd.h"

namespace tools::copier {

using Path = std::filesystem::path;

/// Does not follow a link at the end of the path. A new file has the mode 0600.
reactor::Fd open_file(const Path& path, int flags);

/// True if anything has this name, even a link that leads nowhere.
bool is_taken(const Path& path);

/// Makes a file's content, or a folder's names, survive a power cut.
void make_durable(const Path& path);

/// Makes the folder durably, unless it exists. Its parent must exist.
void make_folder(const Path& path, mode_t mode);

/// Renames durably, and never replaces anything.
void rename_file(const Path& from, const Path& to);

/// Changes whenever the content of a regular file does. Empty: it is no such file.
std::string version_of(const Path& path);

/// Runs a program without a shell, and returns its output.
std::string output_of(const std::vector<std::string>& words);

}  // namespace tools::copier
