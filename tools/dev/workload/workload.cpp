#include "tools/dev/workload/workload.h"

#include <poll.h>
#include <time.h>

#include <algorithm>
#include <cstdio>
#include <sstream>

namespace workload {
namespace {

constexpr double kTaskS = 0.01;
constexpr double kTaskTimeoutS = 1;  // a task that waited longer is dropped
constexpr unsigned kPagesPerMib = (1 << 20) / sizeof(Page);

bool is_valid(const Load& load) {
  return load.percent >= 0 && load.percent <= 100 && load.mib_per_s >= 0 &&
         load.mib_per_s <= 4000 && load.wss_mib >= 1 && load.wss_mib <= 65536 &&
         (load.percent > 0 || load.mib_per_s == 0);
}

void compute() {
  volatile std::uint64_t x = 1;
  for (int i = 0; i < 20'000; ++i)
    x = x * 6364136223846793005U + 1;
}

}  // namespace

double now_s() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

void Memory::write_next(std::size_t working_set) {
  if (next_ >= std::min(working_set, numbers_.size())) next_ = 0;
  std::uint64_t& number = numbers_[next_];
  auto& words = pages_[next_++].words;
  if (number != 0 && (words.front() != number || words.back() != number)) ++bad_;
  number = ++written_;
  words.fill(number);
}

void Memory::verify() {
  for (std::size_t i = 0; i < numbers_.size(); ++i) {
    const std::uint64_t number = numbers_[i];
    if (number == 0) continue;
    ++verified_;
    if (std::ranges::count(pages_[i].words, number) == std::ssize(pages_[i].words)) continue;
    ++bad_;
    pages_[i].words.fill(number);
  }
}

std::string Worker::answer(const std::string& order, double now_s) {
  if (order.starts_with("load ")) return set_load(order.substr(5), now_s);
  if (order.starts_with("read ")) return set_reads(order.substr(5), now_s);
  if (order.starts_with("ping ")) return "ok pong " + order.substr(5);
  if (order == "stat") return stat(now_s);
  if (order != "verify") return "err unknown order: load, read, stat, verify, ping, off";
  memory_.verify();
  return "ok verified_pages=" + std::to_string(memory_.verified()) +
         " bad_pages=" + std::to_string(memory_.bad());
}

std::string Worker::set_load(const std::string& words, double now_s) {
  std::istringstream in(words);
  Load load{.wss_mib = load_.wss_mib};
  in >> load.percent >> load.mib_per_s;
  if (!in.eof()) in >> load.wss_mib;
  if (!in || !in.eof() || !is_valid(load))
    return "err load PERCENT MIB_PER_S [MIB]: up to 100, 4000 and 65536; 0 % writes nothing";
  load_ = load;
  owed_pages_ = 0;
  next_task_s_ = now_s + gap_s();
  std::ostringstream out;
  out << "ok cpu=" << load.percent << " dirty=" << load.mib_per_s << " wss=" << load.wss_mib;
  return out.str();
}

std::string Worker::set_reads(const std::string& words, double now_s) {
  std::istringstream in(words);
  std::size_t mib = 0, hot_mib = 0;
  if (!(in >> mib >> hot_mib) || hot_mib > mib || (hot_mib == 0) != (mib == 0) ||
      mib > memory_.pages().size() / kPagesPerMib)
    return "err read MIB HOT_MIB: the second is a part of the first, which fits into the memory";
  reader_ = {mib * kPagesPerMib, hot_mib * kPagesPerMib, mib > 0 ? now_s : INFINITY,
             reader_.served};
  return "ok";
}

void Worker::serve(double began_s) {
  constexpr int kRequestsOfTask = 20, kPagesOfRequest = 10;
  reader_.next_s = std::max(reader_.next_s, began_s - kTaskS) + kTaskS;
  for (int request = 0; request < kRequestsOfTask && now_s() < began_s + kTaskS; ++request) {
    for (int page = 0; page < kPagesOfRequest; ++page) {
      const std::size_t among = random_() % 100 == 0 ? reader_.pages : reader_.hot;
      const volatile std::uint64_t& word = memory_.pages()[random_() % among].words.front();
      [[maybe_unused]] const std::uint64_t value = word;
    }
    ++reader_.served;
  }
}

std::string Worker::stat(double now_s) {
  std::array<char, 400> text{};
  std::snprintf(
      text.data(), text.size(),
      "ok up=%.2f cpu=%g dirty=%g wss=%u dirtied_mib=%lu busy_ms=%.0f stalled_ms=%.0f "
      "worst_gap_ms=%.0f verified_pages=%lu bad_pages=%lu tasks=%lu dropped=%lu requests=%lu",
      now_s, load_.percent, load_.mib_per_s, load_.wss_mib, memory_.written() / kPagesPerMib,
      busy_s_ * 1000, stalled_s_ * 1000, worst_gap_s_ * 1000, memory_.verified(), memory_.bad(),
      tasks_, dropped_, reader_.served);
  worst_gap_s_ = 0;
  return text.data();
}

double Worker::gap_s() {
  if (load_.percent == 0) return INFINITY;
  return std::exponential_distribution(load_.percent / 100 / kTaskS)(random_);
}

// The writes are part of the 10 ms. If they take longer, the guest uses more CPU than it was told.
bool Worker::work(double now_s) {
  if (reader_.next_s <= now_s) serve(now_s);
  for (; next_task_s_ < now_s - kTaskTimeoutS; next_task_s_ += gap_s())
    ++dropped_;
  if (next_task_s_ > now_s) return false;
  next_task_s_ += gap_s();
  owed_pages_ += load_.mib_per_s * kPagesPerMib * kTaskS / (load_.percent / 100);
  double done_s = 0;
  while (owed_pages_ >= 1)
    done_s += timed(usual_write_s_, [this] { write_pages(); });
  while (done_s < kTaskS)
    done_s += timed(usual_compute_s_, compute);
  ++tasks_;
  return true;
}

void Worker::write_pages() {
  for (int i = 0; i < 8; ++i, --owed_pages_)
    memory_.write_next(std::size_t{load_.wss_mib} * kPagesPerMib);
}

// Returns how long the piece worked. If it took far longer than usual, it had to wait: for a busy
// host, or for a page during a migration. Waiting is no work, or a guest that gets too little CPU
// would seem to need less.
template <class Piece>
double Worker::timed(double& usual_s, Piece piece) {
  const double began_s = now_s();
  piece();
  const double took_s = now_s() - began_s;
  if (usual_s == 0) usual_s = took_s;
  const double worked_s = took_s > 4 * usual_s ? usual_s : took_s;
  usual_s += (std::min(took_s, 4 * usual_s) - usual_s) / 16;
  busy_s_ += worked_s;
  stalled_s_ += took_s - worked_s;
  worst_gap_s_ = std::max(worst_gap_s_, took_s - worked_s);
  return worked_s;
}

void Worker::sleep(int port) {
  const double began_s = now_s();
  const double left_s = std::clamp(std::min(next_task_s_, reader_.next_s) - began_s, 0.0, 1.0);
  pollfd entry{port, POLLIN, 0};
  poll(&entry, 1, static_cast<int>(left_s * 1000) + 1);
  worst_gap_s_ = std::max(worst_gap_s_, now_s() - began_s - left_s);
}

}  // namespace workload
