// The load of a lab guest: it uses CPU and writes memory, and it can verify what it wrote.
#pragma once

#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <random>
#include <span>
#include <string>
#include <vector>

namespace workload {

/// Returns the seconds since the guest booted.
double now_s();

struct alignas(4096) Page {
  std::array<std::uint64_t, 512> words;
};

/// Memory that finds out when a migration damages it. Each write fills one page with a new number,
/// so a page that was lost, mixed up or copied too early has the wrong number.
class Memory {
 public:
  explicit Memory(std::size_t pages)
      : pages_(std::make_unique_for_overwrite<Page[]>(pages)), numbers_(pages) {}

  /// Writes the next of the first `working_set` pages. If that page was damaged, bad() counts it.
  void write_next(std::size_t working_set);

  /// Counts the damaged pages, and repairs them so that each is counted once.
  void verify();

  std::span<Page> pages() { return {pages_.get(), numbers_.size()}; }
  std::uint64_t written() const { return written_; }
  std::uint64_t verified() const { return verified_; }
  std::uint64_t bad() const { return bad_; }

 private:
  std::unique_ptr<Page[]> pages_;       ///< takes no memory before it is written
  std::vector<std::uint64_t> numbers_;  ///< what each page should contain; 0: not written yet
  std::size_t next_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t verified_ = 0;
  std::uint64_t bad_ = 0;
};

struct Load {
  double percent = 0;  ///< of one vCPU
  double mib_per_s = 0;
  unsigned wss_mib = 32;  ///< the writes stay within this much memory
};

/// Serves 2 000 requests a second, each of which reads ten pages. A request that is over 10 ms late
/// is dropped. So the count of requests shows how much work a migration costs.
struct Reader {
  std::size_t pages = 0;  ///< it reads within so many; 0: it serves nothing
  std::size_t hot = 0;    ///< 99 % of its reads go to the first so many
  double next_s = INFINITY;
  std::uint64_t served = 0;
};

/// Does tasks of 10 ms each, which arrive at random (a Poisson process, as in §IV-A of the paper).
class Worker {
 public:
  Worker(Memory& memory, unsigned long seed) : memory_(memory), random_(seed) {}

  /// Carries out a command, and returns "ok ..." or "err ...".
  std::string answer(const std::string& order, double now_s);

  /// Does the next task if it is due. Returns false if no task is due.
  bool work(double now_s);

  /// Sleeps until the next task, or until `port` has a command, but 1 s at most.
  void sleep(int port);

 private:
  std::string set_load(const std::string& words, double now_s);
  std::string set_reads(const std::string& words, double now_s);
  void serve(double began_s);
  std::string stat(double now_s);
  double gap_s();
  void write_pages();
  template <class Piece>
  double timed(double& usual_s, Piece piece);

  Memory& memory_;
  std::mt19937 random_;
  Load load_;
  Reader reader_;
  double next_task_s_ = INFINITY;
  double owed_pages_ = 0;  ///< to be written by the next task
  double usual_write_s_ = 0;
  double usual_compute_s_ = 0;

  std::uint64_t tasks_ = 0;
  std::uint64_t dropped_ = 0;
  double busy_s_ = 0;
  double stalled_s_ = 0;
  double worst_gap_s_ = 0;  ///< since the last `stat`
};

}  // namespace workload
