#include "reactor/fd.h"

#include <doctest/doctest.h>

TEST_CASE("read_file: the whole file, or the reason why not") {
  using reactor::read_file;
  CHECK(read_file("/proc/sys/kernel/ostype", 6).value() == "Linux\n");
  CHECK(read_file("/proc/sys/kernel/ostype", 5).error().detail == "has more than 5 bytes");
  CHECK(read_file("/dev/zero").error().code == reactor::Errc::refused);
  CHECK(read_file("/proc").error().detail == "cannot be read: Is a directory");
  CHECK(read_file("/proc/nothing").error().code == reactor::Errc::unreachable);
}
