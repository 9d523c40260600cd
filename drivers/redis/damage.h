// Repairs the files that a power cut has damaged. A file system may have stored a file's new length
// but not its data, so the file is short, empty, or ends in zeros.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace drivers::redis {

/// The folder in the state folder with the last copy of each damaged file.
inline constexpr const char* kDamaged = "/damaged";

struct Damage {
  std::string text;    ///< for people: the file, what is lost, and where the copy is
  bool grave = false;  ///< a person has to do something
};

/// Copies the file to kDamaged, and returns the words for Damage::text. A full disk does not stop a
/// repair, so this cannot fail.
std::string keep_copy(const std::string& state_dir, const std::filesystem::path& file,
                      const std::string& lost);

/// Makes the data of nemuri's own Redis loadable. Cuts the append-only file after its last complete
/// command. If its base or its manifest is damaged, Redis begins without data. Redis must not run.
/// `server`: its program; the tools that belong to it check and cut the files. Blocks.
std::vector<Damage> repair_redis_data(const std::string& state_dir, const std::string& server);

}  // namespace drivers::redis
