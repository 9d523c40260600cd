// A Unix socket that only its owner and one group may use.
#pragma once

#include <sys/types.h>

#include <string>

#include "reactor/result.h"

namespace drivers::os {

struct BoundSocket {
  int fd = -1;  ///< bound, not yet listening; the caller closes it
  dev_t device = 0;
  ino_t inode = 0;  ///< of the socket's file
};

/// Makes the socket's file, for our user and this group. Replaces the file of a process that has
/// ended. Errors: refused (another process listens there; the file is not a socket; no such group;
/// no permission).
reactor::Result<BoundSocket> bind_socket(const std::string& path, const std::string& group);

/// Makes an empty folder for sockets, which our user and this group may enter. Removes the files
/// that a process has left there. Errors: refused.
reactor::Result<reactor::Unit> make_socket_folder(const std::string& path,
                                                  const std::string& group);

/// Removes the socket's file, unless another process has replaced it.
void remove_socket(const BoundSocket& socket, const std::string& path);

}  // namespace drivers::os
