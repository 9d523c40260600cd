#include "drivers/net/channel.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "drivers/pki/certificate.h"
#include "reactor/invariant.h"
#include "reactor/resolver.h"

namespace drivers::net {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

// All channels of a thread share this buffer: libuv fills it and passes it on in the same call.
thread_local std::array<char, 65'536> bytes_read;

std::string reason_of(int status) {
  return status == UV_EOF ? "the server closed the connection" : std::strerror(-status);
}

union Address {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
};

bool parse(const std::string& text, int port, Address& out) {
  return uv_ip4_addr(text.c_str(), port, &out.v4) == 0 ||
         uv_ip6_addr(text.c_str(), port, &out.v6) == 0;
}

Channel* channel_of(const uv_stream_t* stream) {
  return static_cast<Channel*>(stream->data);  // null if the channel was destroyed
}

SSL_CTX* new_client_context() {
  SSL_CTX* out = SSL_CTX_new(TLS_client_method());
  INVARIANT(out);
  SSL_CTX_set_min_proto_version(out, TLS1_2_VERSION);
  SSL_CTX_set_verify(out, SSL_VERIFY_PEER, nullptr);
  return out;
}

// Each certificate of the chain must be signed by the next one, up to the one with the digest.
int has_digest(X509_STORE_CTX* shown, void* digest) {
  const auto* chain = X509_STORE_CTX_get0_untrusted(shown);
  X509* last = X509_STORE_CTX_get0_cert(shown);
  for (int next = 1; last != nullptr; ++next) {
    if (pki::digest_of(*last) == *static_cast<std::string*>(digest)) return 1;
    X509* signer = sk_X509_value(chain, next);
    last = signer != nullptr && X509_verify(last, X509_get0_pubkey(signer)) == 1 ? signer : nullptr;
  }
  X509_STORE_CTX_set_error(shown, X509_V_ERR_CERT_REJECTED);
  return 0;
}

}  // namespace

/// One side of TLS, without the socket: bytes go in and out as strings.
class Channel::Tls {
 public:
  /// A client of the server with this name.
  Tls(pki::TlsContext context, const std::string& host);
  explicit Tls(SSL_CTX& server);

  void write(std::string_view plain) { unsent_ += plain; }

  /// Returns the next bytes for the other side: first the handshake, then the encrypted data.
  std::string to_send();

  /// Takes bytes from the other side, and returns their plain text. Errors: refused.
  Result<std::string> received(std::string_view bytes);

 private:
  Error failed() const;

  const pki::TlsContext context_;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_{nullptr, SSL_free};
  std::string unsent_;
};

// Connecting and Writing live until libuv calls back. The channel may be destroyed before that.
struct Channel::Connecting {
  uv_connect_t request{};
  static void done(uv_connect_t* request, int status) {
    const std::unique_ptr<Connecting> self{static_cast<Connecting*>(request->data)};
    if (Channel* channel = channel_of(request->handle)) channel->connected(status);
  }
};

struct Channel::Writing {
  uv_write_t request{};
  std::vector<std::string> parts;
  static void done(uv_write_t* request, int status) {
    const std::unique_ptr<Writing> self{static_cast<Writing*>(request->data)};
    if (Channel* channel = channel_of(request->handle)) channel->written(status);
  }
};

Channel::Channel(ChannelEvents events) : events_(std::move(events)) {}

Channel::~Channel() = default;

Result<Unit> Channel::connect(reactor::Loop& loop, const Destination& server) {
  auto connecting = std::make_unique<Connecting>();
  connecting->request.data = connecting.get();
  if (!server.unix_path.empty()) {
    make_pipe(loop);
    uv_pipe_connect(&connecting.release()->request, pipe_.get(), server.unix_path.c_str(),
                    Connecting::done);
    return Unit{};
  }
  if (server.tls) tls_ = std::make_unique<Tls>(server.tls, server.name);
  make_tcp(loop);
  Address to{};
  if (!parse(server.address, server.port, to))
    return Error{Errc::refused, server.address + ": no IP address"};
  const int failed = uv_tcp_connect(&connecting->request, tcp_.get(), &to.any, Connecting::done);
  if (failed != 0) return Error{Errc::refused, reason_of(failed)};
  static_cast<void>(connecting.release());
  connecting_ = true;
  return Unit{};
}

void Channel::accept(reactor::Loop& loop, int fd, SSL_CTX& tls) {
  tls_ = std::make_unique<Tls>(tls);
  make_tcp(loop);
  if (uv_tcp_open(tcp_.get(), fd) != 0) close(fd);  // the channel then stays silent
  busy_ = false;
  set_reading(true);
}

void Channel::accept(reactor::Loop& loop, int fd) {
  make_pipe(loop);
  if (uv_pipe_open(pipe_.get(), fd) != 0) close(fd);
  busy_ = false;
  set_reading(true);
}

void Channel::make_pipe(reactor::Loop& loop) {
  pipe_.reset(new uv_pipe_t{});
  uv_pipe_init(loop.uv(), pipe_.get(), 0);
  stream_ = reinterpret_cast<uv_stream_t*>(pipe_.get());
  stream_->data = this;
}

void Channel::make_tcp(reactor::Loop& loop) {
  tcp_.reset(new uv_tcp_t{});
  uv_tcp_init(loop.uv(), tcp_.get());
  uv_tcp_nodelay(tcp_.get(), 1);
  stream_ = reinterpret_cast<uv_stream_t*>(tcp_.get());
  stream_->data = this;
}

void Channel::set_reading(bool on) {
  if (on)
    uv_read_start(stream_, give_buffer, read);
  else
    uv_read_stop(stream_);
}

// firewalld rejects with ICMP's "administratively prohibited", which Linux reports in this way.
void Channel::connected(int status) {
  connecting_ = false;
  if (status == UV_EHOSTUNREACH)
    return events_.ended(reason_of(status) +
                         ": a firewall closes the port, or the machine is down");
  written(status == 0 ? uv_read_start(stream_, give_buffer, read) : status);
}

void Channel::give_buffer(uv_handle_t* stream, std::size_t, uv_buf_t* buffer) {
  const auto& wanted = static_cast<Channel*>(stream->data)->events_.wanted;
  buffer->base = bytes_read.data();
  buffer->len = wanted ? std::min(wanted(), bytes_read.size()) : bytes_read.size();
}

void Channel::read(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer) {
  Channel* channel = channel_of(stream);
  if (channel == nullptr || size == 0 || size == UV_ENOBUFS) return;
  if (size < 0) return channel->events_.ended(reason_of(static_cast<int>(size)));
  channel->heard({buffer->base, static_cast<std::size_t>(size)});
}

void Channel::write(std::string bytes, std::string more) {
  for (std::string* part : {&bytes, &more})
    tls_ ? tls_->write(*part) : queue(std::move(*part));
  flush();
}

void Channel::queue(std::string bytes) {
  constexpr std::size_t kCheapToCopy = 4'096;
  bytes_unsent_ += bytes.size();
  if (!out_.empty() && out_.back().size() + bytes.size() <= kCheapToCopy)
    out_.back() += bytes;
  else if (!bytes.empty())
    out_.push_back(std::move(bytes));
}

// While libuv writes, further bytes are collected for the next write.
void Channel::flush() {
  if (tls_) queue(tls_->to_send());
  if (busy_ || out_.empty()) return;
  busy_ = true;
  bytes_unsent_ = 0;
  auto* writing = new Writing{{}, std::exchange(out_, {})};
  writing->request.data = writing;
  std::vector<uv_buf_t> buffers;
  buffers.reserve(writing->parts.size());
  for (std::string& part : writing->parts)
    buffers.push_back(uv_buf_init(part.data(), static_cast<unsigned int>(part.size())));
  const int failed = uv_write(&writing->request, stream_, buffers.data(),
                              static_cast<unsigned int>(buffers.size()), Writing::done);
  if (failed != 0) delete writing;  // the read fails, too, and reports the error
}

void Channel::written(int status) {
  busy_ = false;
  if (status != 0) return events_.ended(reason_of(status));
  flush();
}

void Channel::heard(std::string_view bytes) {
  received_ += bytes.size();
  if (!tls_) return events_.received(bytes);
  const auto plain = tls_->received(bytes);
  if (!plain.ok()) return events_.ended(plain.error().detail);
  flush();
  events_.received(plain.value());
}

// ---- TLS

pki::TlsContext trusting_the_system() {
  pki::TlsContext out{new_client_context(), SSL_CTX_free};
  SSL_CTX_set_default_verify_paths(out.get());
  return out;
}

// The deleter owns the digest.
pki::TlsContext trusting_only(const std::string& digest) {
  const auto kept = std::make_shared<std::string>(digest);
  pki::TlsContext out{new_client_context(), [kept](SSL_CTX* context) { SSL_CTX_free(context); }};
  SSL_CTX_set_cert_verify_callback(out.get(), has_digest, kept.get());
  return out;
}

Result<pki::TlsContext> with_client_certificate(const std::string& authority,
                                                const std::string& revoked,
                                                const std::string& certificate,
                                                const std::string& key) {
  pki::TlsContext out{new_client_context(), SSL_CTX_free};
  if (SSL_CTX_load_verify_file(out.get(), revoked.c_str()) == 1)
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(out.get()), X509_V_FLAG_CRL_CHECK);
  if (SSL_CTX_load_verify_file(out.get(), authority.c_str()) == 1 &&
      SSL_CTX_use_certificate_chain_file(out.get(), certificate.c_str()) == 1 &&
      SSL_CTX_use_PrivateKey_file(out.get(), key.c_str(), SSL_FILETYPE_PEM) == 1)
    return out;
  return Error{Errc::refused, "cannot read " + authority + ", " + certificate + " or " + key};
}

Channel::Tls::Tls(pki::TlsContext context, const std::string& host)
    : context_(std::move(context)), ssl_(SSL_new(context_.get()), SSL_free) {
  INVARIANT(ssl_);
  if (reactor::is_address(host)) {
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str());
  } else {
    SSL_set1_host(ssl_.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  }
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(ssl_.get());
}

Channel::Tls::Tls(SSL_CTX& server) : ssl_(SSL_new(&server), SSL_free) {
  INVARIANT(ssl_);
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_accept_state(ssl_.get());
}

// SSL_write_ex() always writes everything here, because a memory BIO has no size limit.
std::string Channel::Tls::to_send() {
  if (SSL_is_init_finished(ssl_.get()) == 0) SSL_do_handshake(ssl_.get());
  if (SSL_is_init_finished(ssl_.get()) == 1 && !unsent_.empty()) {
    std::size_t written = 0;
    SSL_write_ex(ssl_.get(), unsent_.data(), unsent_.size(), &written);
    unsent_.clear();
  }
  BIO* out = SSL_get_wbio(ssl_.get());
  std::string bytes(BIO_ctrl_pending(out), '\0');
  if (!bytes.empty()) BIO_read(out, bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

Result<std::string> Channel::Tls::received(std::string_view bytes) {
  ERR_clear_error();
  BIO_write(SSL_get_rbio(ssl_.get()), bytes.data(), static_cast<int>(bytes.size()));
  std::string plain;
  std::array<char, 16'384> part{};
  std::size_t size = 0;
  while (SSL_read_ex(ssl_.get(), part.data(), part.size(), &size) == 1)
    plain.append(part.data(), size);
  if (SSL_get_error(ssl_.get(), 0) == SSL_ERROR_WANT_READ) return plain;
  return failed();
}

Error Channel::Tls::failed() const {
  const unsigned long code = ERR_peek_error();
  if (code == 0) return {Errc::refused, "the server closed the connection"};
  const long wrong = SSL_get_verify_result(ssl_.get());
  if (wrong == X509_V_ERR_CERT_REJECTED)
    return {Errc::refused,
            "the server's certificate is not the one that our password names, so it is not told "
            "our password; `nemuri host add` gives this host a new one"};
  const char* why =
      wrong == X509_V_OK ? ERR_reason_error_string(code) : X509_verify_cert_error_string(wrong);
  return {Errc::refused, std::string{"TLS: "} + (why == nullptr ? "unknown error" : why)};
}

}  // namespace drivers::net
