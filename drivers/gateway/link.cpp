#include "drivers/gateway/link.h"

#include "actors/base/text.h"
#include "drivers/gateway/procedures.h"
#include "drivers/net/libvirt_uri.h"

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxReplyBytes = 32 << 20;  // as in libvirt
constexpr reactor::Duration kOpenTimeout{10'000};

std::size_t memory_of(const Message& message) {
  return sizeof message + message.body.size();
}

reactor::Result<pki::TlsContext> certificates_in(const std::string& folder) {
  if (folder.empty())
    return net::with_client_certificate("/etc/pki/CA/cacert.pem", "/etc/pki/CA/cacrl.pem",
                                        "/etc/pki/libvirt/clientcert.pem",
                                        "/etc/pki/libvirt/private/clientkey.pem");
  return net::with_client_certificate(folder + "/cacert.pem", folder + "/cacrl.pem",
                                      folder + "/clientcert.pem", folder + "/clientkey.pem");
}

}  // namespace

Link::Link(reactor::Loop& loop, HostId host, const reactor::Result<std::string>& uri,
           const std::string& pki_path, std::uint32_t flags)
    : loop_(loop),
      host_(std::move(host)),
      open_timeout_(loop, [this] { fail("it does not answer"); }),
      framer_(kMaxReplyBytes) {
  if (!uri.ok()) {
    error_ = uri.error();
    return;
  }
  open_call_ =
      Encoder{}.number(1).text(net::local_uri(uri.value())).number(flags).call(proc::connect_open);
  open_timeout_.start(kOpenTimeout);
  const std::string own = net::parameter_of(uri.value(), "pkipath");
  connect(uri.value(), own.empty() ? pki_path : own);
}

void Link::connect(const std::string& uri, const std::string& pki_path) {
  const std::string transport = net::transport_of(uri), socket = net::parameter_of(uri, "socket");
  if (transport == "unix" && !socket.empty()) return connect({.unix_path = socket});
  const auto endpoint = net::endpoint_of(uri);
  if (!endpoint)
    return fail("the pool's socket needs qemu+tls or qemu+tcp as libvirt.uri in conf.yaml");
  net::Destination server{
      {},
      endpoint->host,
      endpoint->host,
      static_cast<int>(actors::to_number(endpoint->port, 0, UINT16_MAX).value_or(0))};
  if (transport == "tls") {
    const auto context = certificates_in(pki_path);
    if (!context.ok()) return fail(context.error().detail);
    server.tls = context.value();
  }
  if (reactor::is_address(server.name)) return connect(server);
  const auto begun = resolver_.look_up(server.name, [this, server](const auto& address) mutable {
    if (!address.ok()) return fail(address.error().detail);
    server.address = address.value();
    if (!error_) connect(server);
  });
  if (!begun.ok()) fail(begun.error().detail);
}

// With TLS, libvirt first sends one byte to say that it accepts our certificate.
void Link::connect(const net::Destination& server) {
  channel_.emplace(net::ChannelEvents{[this](auto bytes) { received(bytes); },
                                      [this](const auto& why) { fail(why); }});
  if (const auto begun = channel_->connect(loop_, server); !begun.ok())
    return fail(begun.error().detail);
  address_ = server.address;
  expects_greeting_ = server.tls != nullptr;
  if (!expects_greeting_) channel_->write(open_call_.bytes());
}

void Link::fail(const std::string& why) {
  if (error_) return;
  error_ = held_ ? reactor::Error{reactor::Errc::unreachable,
                                  "cannot reach libvirt on " + host_.text + ": " + why}
                 : reactor::Error{reactor::Errc::outcome_unknown,
                                  "lost libvirt on " + host_.text +
                                      " during the call, so check its result: " + why};
  channel_.reset();
}

void Link::set_reading(bool on) {
  if (channel_ && !held_ && std::exchange(reading_, on) != on) channel_->set_reading(on);
}

void Link::received(std::string_view bytes) {
  if (!bytes.empty() && std::exchange(expects_greeting_, false)) {
    bytes.remove_prefix(1);
    channel_->write(open_call_.bytes());
  }
  framer_.add(bytes);
  for (auto next = framer_.next(); next && !error_; next = framer_.next())
    deliver(*std::move(next));
  if (framer_.is_broken() || unread_bytes_ > 2 * kMaxReplyBytes) fail("it breaks the protocol");
}

void Link::deliver(Message message) {
  if (message.program == Program::keepalive) return;  // we have not asked for them
  if (message.type != Type::reply && message.type != Type::event && !message.is_stream())
    return fail("it breaks the protocol");
  if (held_) {
    if (!message.ok()) return fail(actors::in_quotes(fault_in(message).text));
    open_timeout_.stop();
    return channel_->write(*std::exchange(held_, std::nullopt));
  }
  if (message.type != Type::event && !inboxes_.contains(message.serial)) return;
  unread_bytes_ += memory_of(message);
  if (message.type == Type::event) return events_.push_back(std::move(message));
  Inbox& inbox = inboxes_.at(message.serial);
  if (message.is_stream()) return inbox.messages.push_back(std::move(message));
  inbox.messages.push_front(std::move(message));
  inbox.has_reply = true;
}

void Link::send(Message message) {
  if (error_) return;
  if (held_) return void(*held_ += message.bytes());
  std::string header = message.header();
  channel_->write(std::move(header), std::move(message.body));
}

std::optional<Message> Link::take(std::deque<Message>& inbox) {
  if (inbox.empty()) return std::nullopt;
  Message out = std::move(inbox.front());
  inbox.pop_front();
  unread_bytes_ -= memory_of(out);
  return out;
}

Exchange::Exchange(Link& link, Message call) : link_(link), serial_(++link.serials_) {
  link_.inboxes_.try_emplace(serial_);
  send(std::move(call));
}

Exchange::~Exchange() {
  while (link_.take(link_.inboxes_.at(serial_).messages)) {
  }
  link_.inboxes_.erase(serial_);
}

void Exchange::send(Message message) {
  message.serial = serial_;
  link_.send(std::move(message));
}

reactor::Result<Message> Exchange::take() {
  Link::Inbox& inbox = link_.inboxes_.at(serial_);
  if (inbox.is_ready()) return *link_.take(inbox.messages);
  return link_.error_.value_or(reactor::Error{
      reactor::Errc::outcome_unknown, "libvirt on " + link_.host_.text + " does not answer"});
}

}  // namespace drivers::gateway
