// take MIB: takes so much memory as fast as the kernel allows, and keeps it for five seconds.
// Exits with 1 if an allocation is refused.
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>

int main(int count, char** words) {
  constexpr long kPieceMib = 50;
  constexpr unsigned kKeepS = 5;
  if (count != 2) return 2;
  for (long left = std::strtol(words[1], nullptr, 10); left > 0; left -= kPieceMib) {
    const void* piece = mmap(nullptr, kPieceMib << 20, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    if (piece == MAP_FAILED) return 1;
  }
  sleep(kKeepS);
}
