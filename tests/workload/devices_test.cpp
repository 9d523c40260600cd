// A lab guest must notice a damaged disk and a broken connection.
#include "tools/dev/workload/devices.h"

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

using namespace workload;
namespace {

/// A disk of 40 blocks after 50 writes. Block 9 was written last.
struct UsedDisk {
  UsedDisk() {
    for (int i = 0; i < 50; ++i)
      disk.step();
  }
  ~UsedDisk() { close(file); }

  static int new_file() {
    const int created = memfd_create("disk", MFD_CLOEXEC);
    REQUIRE(ftruncate(created, 40 * sizeof(Block)) == 0);
    return created;
  }
  void damage(off_t block) const {
    REQUIRE(pwrite(file, "x", 1, block * off_t{sizeof(Block)} + 5001) == 1);
  }

  int file = new_file();
  Disk disk{file, 1};
};

TEST_CASE_FIXTURE(UsedDisk, "workload: disk: each step checks the block that was written last") {
  damage(9);
  disk.step();
  CHECK(disk.stat() == " written_blocks=51 bad_blocks=1 disk_errors=0");
}

TEST_CASE_FIXTURE(UsedDisk, "workload: disk: verify finds each damaged block once") {
  damage(0);
  damage(39);
  disk.verify();
  disk.verify();
  CHECK(disk.stat() == " written_blocks=50 bad_blocks=2 disk_errors=0");
}

TEST_CASE_FIXTURE(UsedDisk, "workload: disk: a read that fails is an error") {
  REQUIRE(ftruncate(file, 39 * sizeof(Block)) == 0);
  disk.verify();
  CHECK(disk.stat() == " written_blocks=50 bad_blocks=0 disk_errors=1");
}

TEST_CASE("workload: connection: it keeps the longest gap, and counts a break") {
  const int server = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  REQUIRE(bind(server, reinterpret_cast<sockaddr*>(&address), size) == 0);
  REQUIRE(getsockname(server, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  REQUIRE(listen(server, 1) == 0);
  std::thread peer([server] {
    const int client = accept(server, nullptr, nullptr);
    for (const std::uint32_t gap_ms : {htonl(700), htonl(20)}) {
      char byte = 0;
      if (recv(client, &byte, 1, 0) == 1) send(client, &gap_ms, sizeof gap_ms, 0);
    }
    close(client);
  });
  Connection connection(address);
  for (int i = 0; i < 3; ++i)
    connection.step();
  peer.join();
  close(server);
  CHECK(connection.stat() == " tcp_answers=2 broken_connections=1 longest_tcp_gap_ms=700");
  CHECK_FALSE(connection.verify(0));
}

}  // namespace
