// Two copiers make real files equal, over TLS on a pair of sockets.
#include "tools/agent/copier/block_sync.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <future>
#include <random>

#include "drivers/pki/pki.h"
#include "tools/agent/copier/chunks.h"
#include "tools/agent/copier/failure.h"
#include "tools/agent/copier/system.h"

namespace block_sync_test {

using namespace tools::copier;
namespace pki = drivers::pki;

constexpr std::int64_t kMib = 1 << 20;

class TwoCopiers {
 public:
  TwoCopiers() {
    std::signal(SIGPIPE, SIG_IGN);
    std::string name = std::filesystem::temp_directory_path() / "nemuri-copier.XXXXXX";
    folder = mkdtemp(name.data());
    setenv("NEMURI_ROOT", folder.c_str(), 1);
    const std::string key = pki::new_key(), own = pki::new_key();
    const pki::Authority authority{key, pki::self_signed(key, "pool")};
    const std::string certificate =
        authority.issue({"host", {"10.0.0.1"}, pki::public_key_in(own).value()}, 1).value();
    put("etc/pki/CA/cacert.pem", authority.certificate);
    for (const std::string role : {"client", "server"}) {
      put("etc/pki/libvirt/" + role + "cert.pem", certificate);
      put("etc/pki/libvirt/private/" + role + "key.pem", own);
    }
  }
  ~TwoCopiers() {
    unsetenv("NEMURI_ROOT");
    remove_all(folder);
  }
  TwoCopiers(const TwoCopiers&) = delete;
  TwoCopiers& operator=(const TwoCopiers&) = delete;

  void put(const std::string& name, const std::string& text) const {
    create_directories((folder / name).parent_path());
    std::ofstream{folder / name} << text;
  }
  reactor::Fd open(const char* name) const { return open_file(folder / name, O_RDWR | O_CREAT); }
  std::string content(const char* name) const {
    return reactor::read_file(folder / name, 1 << 30).value();
  }
  std::int64_t allocated(const char* name) const {
    struct stat state{};
    fstat(open(name).get(), &state);
    return state.st_blocks * 512;
  }

  void write(const char* name, std::int64_t offset, std::int64_t bytes, bool zeros = false) {
    std::string data(static_cast<std::size_t>(bytes), '\0');
    if (!zeros) std::ranges::generate(data, [&] { return static_cast<char>(random()); });
    REQUIRE(pwrite(open(name).get(), data.data(), data.size(), offset) == bytes);
  }
  std::int64_t below(std::int64_t limit) {
    return std::uniform_int_distribution<std::int64_t>{0, limit - 1}(random);
  }

  /// Returns the bytes that both have sent. The target's error counts first.
  std::int64_t copy(bool is_writable = true, actors::ports::DiskMove move_of_source = 1) const {
    std::array<int, 2> first{}, second{};
    socketpair(AF_UNIX, SOCK_STREAM, 0, first.data());
    socketpair(AF_UNIX, SOCK_STREAM, 0, second.data());
    const auto side_of = [&](Side side, const char* name, Counters& counters) {
      const auto tls = tls_of(side);
      const auto end = static_cast<std::size_t>(side);
      reactor::Fd one{first.at(end)}, other{second.at(end)};
      Connections connections{{std::move(one), *tls, side, peer_name},
                              {std::move(other), *tls, side, peer_name}};
      std::vector<OpenDisk> disks;
      disks.push_back({name, open(name), is_writable});
      if (side == Side::source) return send_disks(move_of_source, disks, connections, 0, counters);
      receive_disks(1, disks, connections, counters);
    };
    Counters sent, received;
    auto source = std::async(std::launch::async, [&] { side_of(Side::source, "source", sent); });
    side_of(Side::target, "target", received);
    source.get();
    return sent.sent_bytes + received.sent_bytes;
  }

  Path folder;
  std::string peer_name = "10.0.0.1";
  std::mt19937 random{1};  // NOLINT(cert-msc32-c,cert-msc51-cpp,bugprone-random-generator-seed)
};

TEST_CASE_FIXTURE(TwoCopiers, "block sync: any two files become equal") {
  for (int round = 0; round < 40; ++round) {
    CAPTURE(round);
    for (const char* name : {"source", "target"}) {
      const std::int64_t size = round % 4 == 0 ? below(4) * kMib : below(4 * kMib);
      REQUIRE(ftruncate(open(name).get(), size) == 0);
      for (std::int64_t writes = below(6); writes > 0 && size > 0; --writes) {
        const std::int64_t offset = below(size);
        write(name, offset, below(std::min(size - offset, kMib / 4)) + 1, below(3) == 0);
      }
    }
    copy();
    REQUIRE((content("source") == content("target")));
  }
}

TEST_CASE_FIXTURE(TwoCopiers, "block sync: holes and zeros take no space, and are not sent") {
  write("source", 0, 2 * kMib, true);
  write("source", 150 * kMib + 1, 1);
  write("target", kMib, 2 * kMib);
  CHECK(copy() < 32 << 10);
  CHECK(allocated("target") < kMib / 4);
  CHECK((content("source") == content("target")));
}

TEST_CASE_FIXTURE(TwoCopiers, "block sync: with 3 % of the blocks changed, under 5 % are sent") {
  constexpr std::int64_t kBlocks = 4'096, kBlock = kBlockBytes;
  write("source", 0, kBlocks * kBlock);
  const std::int64_t whole = copy();
  for (std::int64_t changed = 0; changed < kBlocks * 3 / 100; ++changed)
    write("source", below(kBlocks) * kBlock + below(kBlock - 8), 8);
  CHECK(copy() < whole / 20);
  CHECK((content("source") == content("target")));
}

TEST_CASE_FIXTURE(TwoCopiers, "block sync: a base image is only compared") {
  write("source", 0, 3 * kMib);
  copy();
  CHECK_NOTHROW(copy(false));
  SUBCASE("other content") {
    write("target", 2 * kMib, 8);
  }
  SUBCASE("another size") {
    write("target", 3 * kMib, 1, true);
  }
  const std::string before = content("target");
  CHECK_THROWS_WITH_AS(copy(false), "another file has the name target", Refusal);
  CHECK((content("target") == before));
}

TEST_CASE_FIXTURE(TwoCopiers, "block sync: another host, or another move, writes nothing") {
  write("source", 0, kMib);
  CHECK_THROWS_WITH(copy(true, 2), doctest::Contains("another order"));
  peer_name = "10.0.0.2";
  CHECK_THROWS_WITH(copy(), doctest::Contains("TLS handshake"));
  CHECK(content("target").empty());
}

}  // namespace block_sync_test
