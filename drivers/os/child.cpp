#include "drivers/os/child.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <memory>
#include <utility>

#include "drivers/os/environment.h"
#include "drivers/os/words.h"
#include "reactor/fd.h"
#include "reactor/invariant.h"
#include "reactor/uv_handle.h"

namespace drivers::os {

namespace {

using reactor::base;

template <class Handle>
uv_stream_t* stream(Handle* handle) {
  return reinterpret_cast<uv_stream_t*>(handle);
}

// Removes white space from the end, such as the newline that most commands print.
std::string_view trimmed(std::string_view text) {
  const std::size_t end = text.find_last_not_of(" \t\r\n");
  return text.substr(0, end == text.npos ? 0 : end + 1);
}

/// A file in memory with the child's standard input. We close our descriptor after the spawn.
class InputFile {
 public:
  explicit InputFile(const std::string& text) {
    if (text.empty()) return;
    file_ = reactor::Fd{memfd_create("input", MFD_CLOEXEC)};
    const int fd = file_.get();
    const auto size = static_cast<ssize_t>(text.size());
    const bool good =
        fd >= 0 && write(fd, text.data(), text.size()) == size && lseek(fd, 0, SEEK_SET) == 0;
    if (!good) error_ = errno != 0 ? errno : EIO;
  }

  int error() const { return error_; }  ///< errno; 0: none
  uv_stdio_container_t stdio() const {
    uv_stdio_container_t out{};
    out.flags = file_.get() < 0 ? UV_IGNORE : UV_INHERIT_FD;
    if (file_.get() >= 0) out.data.fd = file_.get();
    return out;
  }

 private:
  reactor::Fd file_;
  int error_ = 0;
};

}  // namespace

class Children::Run {
 public:
  Run(Children& parent, Done done) : parent_(&parent), done_(std::move(done)) {}

  void start(const Command& command);
  void abandon();

 private:
  template <class Handle>
  static Run& of(const Handle* handle) {
    return *static_cast<Run*>(handle->data);
  }

  int spawn(const Command& command);
  void listen();
  void pause(uv_stream_t* from);
  void on_read(uv_stream_t* from, ssize_t size, const char* text);
  void pass_lines();
  void on_deadline();
  void on_exit(std::int64_t status, int signal);
  void close_all();
  void on_closed();

  Children* parent_;  ///< null: abandoned
  Done done_;
  std::function<void(std::string_view)> on_lines_;
  ChildResult result_;
  uv_process_t process_{};
  uv_pipe_t out_{}, err_{};
  uv_timer_t deadline_{}, pause_{};
  std::array<char, 16UL * 1024> buffer_{};
  int open_handles_ = 5;
  std::vector<uv_stream_t*> open_streams_;  ///< output streams that have not ended yet
  bool exited_ = false;
};

Children::~Children() {
  for (Run* run : runs_)
    run->abandon();
}

void Children::run(const Command& command, Done done) {
  INVARIANT(!command.argv.empty());
  auto run = std::make_unique<Run>(*this, std::move(done));
  run->start(command);
  runs_.insert(run.release());
}

void Children::Run::start(const Command& command) {
  uv_loop_t* loop = parent_->loop_.uv();
  process_.data = out_.data = err_.data = deadline_.data = pause_.data = this;
  uv_pipe_init(loop, &out_, 0);
  uv_pipe_init(loop, &err_, 0);
  uv_timer_init(loop, &deadline_);
  uv_timer_init(loop, &pause_);
  if (const int failed = spawn(command); failed != 0) {
    result_.failure = uv_strerror(failed);
    close_all();
    return;
  }
  const auto limit = static_cast<std::uint64_t>(command.limit.count());
  uv_timer_start(&deadline_, [](uv_timer_t* timer) { of(timer).on_deadline(); }, limit, limit);
  on_lines_ = command.on_lines;
  open_streams_ = {stream(&out_), stream(&err_)};
  listen();
}

int Children::Run::spawn(const Command& command) {
  const InputFile input{command.input};
  if (input.error() != 0) return -input.error();
  std::vector<char*> words = c_words(command.argv);
  constexpr auto kOutput = static_cast<uv_stdio_flags>(UV_CREATE_PIPE | UV_WRITABLE_PIPE);
  std::array<uv_stdio_container_t, 3> stdio{};
  stdio[0] = input.stdio();
  stdio[1].flags = stdio[2].flags = kOutput;
  stdio[1].data.stream = stream(&out_);
  stdio[2].data.stream = stream(&err_);
  const std::vector<std::string> environment = child_environment();
  std::vector<char*> variables = c_words(environment);
  uv_process_options_t options{};
  options.env = variables.data();
  options.file = words.front();
  options.args = words.data();
  options.stdio = stdio.data();
  options.stdio_count = static_cast<int>(stdio.size());
  options.exit_cb = [](uv_process_t* process, std::int64_t status, int signal) {
    of(process).on_exit(status, signal);
  };
  return uv_spawn(parent_->loop_.uv(), &process_, &options);
}

void Children::Run::listen() {
  const auto allocate = [](uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
    auto& room = of(handle).buffer_;
    *buffer = uv_buf_init(room.data(), static_cast<unsigned>(room.size()));
  };
  const auto read = [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) {
    of(from).on_read(from, size, buffer->base);
  };
  for (uv_stream_t* open : open_streams_)
    uv_read_start(open, allocate, read);
}

// Stops reading for a moment, so that a command that prints all the time cannot keep the loop busy.
void Children::Run::pause(uv_stream_t* from) {
  constexpr std::uint64_t kPauseMs = 20;
  uv_read_stop(from);
  uv_timer_start(&pause_, [](uv_timer_t* timer) { of(timer).listen(); }, kPauseMs, 0);
}

void Children::Run::on_read(uv_stream_t* from, ssize_t size, const char* text) {
  if (size >= 0) {
    std::string& kept = from == stream(&out_) ? result_.out : result_.err;
    kept.append(text, std::min(static_cast<std::size_t>(size), kMaxOutput - kept.size()));
    if (on_lines_) pause(from);
    return pass_lines();
  }
  uv_read_stop(from);
  std::erase(open_streams_, from);
  if (exited_ && open_streams_.empty()) close_all();
}

void Children::Run::pass_lines() {
  const std::size_t end = result_.out.rfind('\n');
  if (!on_lines_ || parent_ == nullptr || end == std::string::npos) return;
  on_lines_(std::string_view{result_.out}.substr(0, end));
  result_.out.erase(0, end + 1);
  uv_timer_again(&deadline_);
}

void Children::Run::on_deadline() {
  if (exited_) return close_all();
  result_.timed_out = true;
  uv_process_kill(&process_, SIGKILL);  // on_exit() follows, and reaps it
}

void Children::Run::on_exit(std::int64_t status, int signal) {
  exited_ = true;
  result_.signal = signal;
  if (signal == 0) result_.exit_code = static_cast<int>(status);
  if (open_streams_.empty() || result_.timed_out) close_all();
}

void Children::Run::abandon() {
  parent_ = nullptr;
  if (uv_is_closing(base(&deadline_)) == 0) on_deadline();
}

void Children::Run::close_all() {
  if (uv_is_closing(base(&deadline_)) != 0) return;
  const auto closed = [](uv_handle_t* handle) { of(handle).on_closed(); };
  // If creating the input file failed, uv_spawn() never ran, and process_ must not be closed.
  if (base(&process_)->type == UV_UNKNOWN_HANDLE)
    --open_handles_;
  else
    uv_close(base(&process_), closed);
  for (uv_handle_t* handle : {base(&out_), base(&err_), base(&deadline_), base(&pause_)})
    uv_close(handle, closed);
}

void Children::Run::on_closed() {
  if (--open_handles_ > 0) return;
  const std::unique_ptr<Run> self{this};
  if (parent_ == nullptr) return;
  parent_->runs_.erase(this);
  done_(std::move(result_));
}

std::string describe(const std::vector<std::string>& argv, const ChildResult& result) {
  std::string out = argv.front() + ": ";
  if (!result.failure.empty()) return out + "could not be started: " + result.failure;
  if (result.timed_out)
    out += "killed, as it had not ended by its deadline";
  else if (result.signal != 0)
    out += "ended by signal " + std::to_string(result.signal);
  else
    out += "exit status " + std::to_string(result.exit_code);
  const std::string_view said = trimmed(result.err);
  return said.empty() ? out : out + ": " + std::string{said.substr(0, 1'000)};
}

ChildResult run_and_wait(const Command& command) {
  reactor::Loop loop;
  Children children{loop};
  ChildResult out;
  children.run(command, [&](ChildResult result) {
    out = std::move(result);
    loop.stop();
  });
  loop.run();
  return out;
}

}  // namespace drivers::os
