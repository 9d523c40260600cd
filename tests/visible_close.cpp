// Lets ThreadSanitizer see that libuv closes a descriptor.
//
// libuv does that by syscall(SYS_close), which the sanitizer does not intercept. If another thread
// then got the same number, the descriptor would look shared. This syscall() replaces the C
// library's, and calls close() instead.
#include <dlfcn.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdarg>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the header's is reserved
extern "C" long syscall(long number, ...) noexcept {
  std::array<long, 6> words{};  // no system call has more arguments
  va_list arguments;
  va_start(arguments, number);
  for (long& word : words)
    word = va_arg(arguments, long);
  va_end(arguments);
  if (number == SYS_close) return close(static_cast<int>(words[0]));
  static const auto real = reinterpret_cast<long (*)(long, ...)>(dlsym(RTLD_NEXT, "syscall"));
  return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
