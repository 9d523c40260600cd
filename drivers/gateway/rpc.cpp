#include "drivers/gateway/rpc.h"

#include <algorithm>
#include <utility>

namespace drivers::gateway {

namespace {

constexpr std::size_t kHeaderBytes = 28, kMaxFds = 32;
constexpr std::uint32_t kProtocolVersion = 1;

std::size_t padding_of(std::size_t size) {
  return (4 - size % 4) % 4;
}

}  // namespace

std::string Message::header() const {
  Encoder out;
  out.number(kHeaderBytes + body.size()).number(static_cast<std::uint32_t>(program));
  out.number(kProtocolVersion).number(procedure).number(static_cast<std::uint32_t>(type));
  return out.number(serial).number(static_cast<std::uint32_t>(status)).take();
}

std::string_view Decoder::raw(std::size_t size) {
  ok_ = ok_ && size <= rest_.size();
  if (!ok_) return rest_ = {};
  return std::exchange(rest_, rest_.substr(size)).substr(0, size);
}

std::uint32_t Decoder::number() {
  std::uint32_t out = 0;
  for (const char byte : raw(4))
    out = out << 8 | static_cast<unsigned char>(byte);
  return out;
}

std::uint64_t Decoder::hyper() {
  const std::uint64_t high = number();
  return high << 32 | number();
}

std::string Decoder::text() {
  std::string out{raw(number())};
  raw(padding_of(out.size()));
  return out;
}

VmId Decoder::uuid() {
  const std::uint64_t high = hyper();
  return {high, hyper()};
}

Domain Decoder::domain() {
  return {text(), uuid(), number()};
}

Encoder& Encoder::number(std::uint64_t value) {
  for (const int shift : {24, 16, 8, 0})
    bytes_ += static_cast<char>(value >> shift);
  return *this;
}

Encoder& Encoder::text(std::string_view value) {
  number(value.size()).raw(value).bytes_.append(padding_of(value.size()), '\0');
  return *this;
}

Message failure(virErrorNumber code, const std::string& text) {
  constexpr std::size_t kUnusedFields = 7;
  Encoder out;
  out.number(code).number(VIR_FROM_QEMU).number(1).text("nemuri: " + text).number(VIR_ERR_ERROR);
  return {0, out.raw(std::string(4 * kUnusedFields, '\0')).take(), Type::reply, Status::error};
}

Message failure(const reactor::Error& error) {
  return failure(
      error.code == reactor::Errc::vanished ? VIR_ERR_NO_DOMAIN : VIR_ERR_OPERATION_FAILED,
      error.detail);
}

Fault fault_in(const Message& reply) {
  if (reply.ok()) return {};
  Decoder in{reply.body};
  const std::uint32_t code = in.number();
  in.number();  // the part of libvirt that has failed
  return {code, in.optional_text()};
}

void Framer::add(std::string_view bytes) {
  buffer_.erase(0, std::exchange(used_, 0));
  buffer_ += bytes;
}

std::size_t Framer::announced() const {
  const std::size_t size = Decoder{std::string_view{buffer_}.substr(used_)}.number();
  return size == 0 ? 0 : std::min(size, max_bytes_) + kMaxFds;
}

void Framer::shrink() {
  buffer_.erase(0, std::exchange(used_, 0));
  buffer_.shrink_to_fit();
}

// Each file descriptor comes with one byte after its message.
std::optional<Message> Framer::next() {
  Decoder in{std::string_view{buffer_}.substr(used_)};
  const std::size_t size = in.number();
  broken_ = broken_ || (in.ok() && (size < kHeaderBytes || size > max_bytes_));
  Message out{.program = Program{in.number()}};
  const std::uint32_t version = in.number();
  out.procedure = in.number();
  out.type = Type{in.number()};
  out.serial = in.number();
  out.status = Status{in.number()};
  broken_ = broken_ || (in.ok() && (version != kProtocolVersion || out.type > Type::stream_hole ||
                                    out.status > Status::more));
  out.body = in.raw(size - kHeaderBytes);
  const std::size_t fds = out.type == Type::call_with_fds ? Decoder{out.body}.number() : 0;
  broken_ = broken_ || fds > kMaxFds;
  in.raw(fds);
  if (broken_ || !in.ok()) return std::nullopt;
  used_ += size + fds;
  return out;
}

}  // namespace drivers::gateway
