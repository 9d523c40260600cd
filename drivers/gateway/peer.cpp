#include "drivers/gateway/peer.h"

#include <libvirt/libvirt.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxCallBytes = 8 << 20;  // Go's client uploads 4 MiB at a time
// libvirt's own client sends streams in messages of 256 KiB, and no call may be much longer.
constexpr std::size_t kSmallMessageBytes = 257 << 10;
constexpr std::size_t kMaxMonitorBytes = 256 << 10;
constexpr reactor::Duration kReadsWithin{120'000};

std::string client_of(int fd) {
  ucred client{};
  socklen_t size = sizeof client;
  getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &client, &size);
  return "a libvirt client (pid " + std::to_string(client.pid) + ")";
}

bool pass_fd(int socket, int fd) {
  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof fd)> control{};
  msghdr message{nullptr, 0, &data, 1, control.data(), control.size(), 0};
  cmsghdr* rights = CMSG_FIRSTHDR(&message);
  rights->cmsg_len = CMSG_LEN(sizeof fd);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  std::memcpy(CMSG_DATA(rights), &fd, sizeof fd);
  return sendmsg(socket, &message, MSG_NOSIGNAL) == 1;
}

}  // namespace

// A monitor uploads nothing. So it sends no large messages, and takes no room from the admins.
Peer::Peer(Shared& shared, ClientRole role, int fd)
    : shared_(shared),
      role_(role),
      fd_(fd),
      who_(client_of(fd)),
      framer_(role == ClientRole::admin ? kMaxCallBytes : kMaxMonitorBytes),
      flowed_at_(shared.loop.now()),
      heard_at_(flowed_at_) {
  channel_.emplace(net::ChannelEvents{[this](auto bytes) { received(bytes); },
                                      [this](const auto&) { channel_.reset(); }});
  channel_->accept(shared.loop, fd);
}

bool Peer::is_congested() const {
  return channel_ && channel_->bytes_unsent() > kMaxUnsentBytes;
}

// libuv reads megabytes in one turn, so the limit cannot wait for settle().
void Peer::received(std::string_view bytes) {
  heard_at_ = shared_.loop.now();
  framer_.add(bytes);
  if (!has_room()) set_reading(false);
}

// A message gets room for its whole length or none, so each one that has room can be completed.
void Peer::reserve() {
  const std::size_t wanted = framer_.announced();
  if (wanted <= kSmallMessageBytes || reserved_bytes_ > 0) return;
  if (shared_.reserved_bytes + wanted > kLargeMessagesBytes) return;
  reserved_bytes_ = wanted;
  shared_.reserved_bytes += wanted;
}

void Peer::release() {
  if (reserved_bytes_ == 0) return;
  shared_.reserved_bytes -= std::exchange(reserved_bytes_, 0);
  framer_.shrink();
}

bool Peer::has_room() const {
  const bool is_large = framer_.announced() > kSmallMessageBytes;
  return framer_.buffered() < (is_large ? reserved_bytes_ : kSmallMessageBytes);
}

void Peer::set_reading(bool on) {
  if (channel_ && std::exchange(reading_, on) != on) channel_->set_reading(on);
}

std::optional<Message> Peer::next() {
  drained_ = false;
  if (!channel_ || is_congested() || std::ranges::any_of(links_, &Link::is_congested))
    return std::nullopt;
  flowed_at_ = shared_.loop.now();
  auto out = framer_.next();
  drained_ = !out;
  if (out) release();
  if (framer_.is_broken()) channel_.reset();
  return out;
}

void Peer::send(Message message) {
  std::string header = message.header();
  if (channel_) channel_->write(std::move(header), std::move(message.body));
}

bool Peer::send_with_fd(const Message& message, int fd) {
  if (!channel_ || channel_->is_writing()) return false;
  const std::string bytes = message.bytes();
  if (::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL) != std::ssize(bytes) ||
      !pass_fd(fd_, fd))
    channel_.reset();
  return true;
}

Link& Peer::link_to(const HostId& host) {
  for (Link& link : links_)
    if (link.host() == host && !link.error()) return link;
  return links_.emplace_back(shared_.loop, host, shared_.broker.uri_of(host), shared_.pki_path,
                             is_read_only_ ? std::uint32_t{VIR_CONNECT_RO} : 0);
}

std::optional<HostId> Peer::any_host() {
  const std::vector<HostId> hosts = shared_.broker.hosts();
  if (hosts.empty()) return std::nullopt;
  if (std::ranges::count(hosts, any_host_) == 0) any_host_ = hosts.front();
  return any_host_;
}

void Peer::settle() {
  const bool is_stuck = shared_.loop.now() - flowed_at_ > kReadsWithin;
  for (Link& link : links_) {
    if (const auto uri = shared_.broker.uri_of(link.host()); !uri.ok())
      link.fail(uri.error().detail);
    if (is_stuck && link.is_congested()) link.fail("it takes no more data");
    link.set_reading(!is_congested());
  }
  links_.remove_if([](const Link& link) { return link.error() && !link.is_in_use(); });
  if (is_stuck && is_congested()) channel_.reset();
  if (!reading_) heard_at_ = shared_.loop.now();
  if (reserved_bytes_ > 0 && shared_.loop.now() - heard_at_ > kReadsWithin) channel_.reset();
  reserve();
  set_reading(drained_ && has_room());
}

}  // namespace drivers::gateway
