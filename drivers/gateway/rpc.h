// The messages of libvirt's RPC protocol. Pure, and safe for any bytes.
// Source: libvirt's "RPC infrastructure" page, and RFC 4506 (XDR).
#pragma once

#include <libvirt/virterror.h>

#include <string>

#include "actors/base/ids.h"
#include "reactor/result.h"

namespace drivers::gateway {

using actors::HostId;
using actors::VmId;

enum class Program : std::uint32_t {
  remote = 0x20008086,
  qemu = 0x20008087,
  keepalive = 0x6b656570
};
enum class Type : std::uint32_t {
  call,
  reply,
  event,
  stream,
  call_with_fds,
  reply_with_fds,
  stream_hole
};
enum class Status : std::uint32_t { ok, error, more };

struct Message {
  std::uint32_t procedure = 0;
  std::string body{};
  Type type = Type::call;
  Status status = Status::ok;
  std::uint32_t serial = 0;
  Program program = Program::remote;

  bool ok() const { return status == Status::ok; }
  bool is_stream() const { return type == Type::stream || type == Type::stream_hole; }
  std::string header() const;
  std::string bytes() const { return header() + body; }
};

/// How calls, replies and events name a VM.
struct Domain {
  static constexpr std::uint32_t kInactive = UINT32_MAX;
  std::string name;
  VmId vm;
  std::uint32_t id = kInactive;
};

/// Reads XDR. Past the end, all values are 0 or empty, and ok() is false.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : rest_(bytes) {}

  std::uint32_t number();
  std::uint64_t hyper();
  std::string text();
  std::string optional_text() { return number() != 0 ? text() : ""; }
  VmId uuid();
  Domain domain();
  std::string_view raw(std::size_t size);

  std::string_view rest() const { return rest_; }
  bool ok() const { return ok_; }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

class Encoder {
 public:
  /// Writes the low 32 bits.
  Encoder& number(std::uint64_t value);
  Encoder& hyper(std::uint64_t value) { return number(value >> 32).number(value); }
  Encoder& text(std::string_view value);
  Encoder& uuid(const VmId& id) { return hyper(id.high()).hyper(id.low()); }
  Encoder& domain(const Domain& vm) { return text(vm.name).uuid(vm.vm).number(vm.id); }
  Encoder& raw(std::string_view bytes) {
    bytes_ += bytes;
    return *this;
  }

  // These leave the encoder empty.
  std::string take() { return std::move(bytes_); }
  Message call(std::uint32_t procedure) { return {procedure, take()}; }
  Message reply() { return {0, take(), Type::reply}; }

 private:
  std::string bytes_;
};

/// A reply with an error of nemuri's own.
Message failure(virErrorNumber code, const std::string& text);
Message failure(const reactor::Error& error);
struct Fault {
  std::uint32_t code = VIR_ERR_OK;
  std::string text{};
};
Fault fault_in(const Message& reply);

/// Cuts a stream of bytes into messages.
class Framer {
 public:
  explicit Framer(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  void add(std::string_view bytes);
  /// None: more bytes must come, or is_broken().
  std::optional<Message> next();
  bool is_broken() const { return broken_; }
  /// The bytes that next() has not returned yet.
  std::size_t buffered() const { return buffer_.size() - used_; }
  /// The most bytes that the next message needs, by its header. 0: that has not come yet.
  std::size_t announced() const;
  /// Frees the memory of the messages that next() has returned.
  void shrink();

 private:
  std::size_t max_bytes_, used_ = 0;
  std::string buffer_;
  bool broken_ = false;
};

}  // namespace drivers::gateway
