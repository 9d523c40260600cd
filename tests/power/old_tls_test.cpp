// BMCs with outdated TLS. The server is libmicrohttpd, because its GnuTLS can leave out the
// extension for secure renegotiation, and OpenSSL cannot.
#include <microhttpd.h>
#include <netinet/in.h>

#include "drivers/os/child.h"
#include "reactor/fd.h"
#include "tests/power/http_fixture.h"

using namespace std::chrono_literals;
using reactor::Errc;

namespace {

constexpr const char* kWithoutRfc5746 = "NORMAL:-VERS-TLS1.3:%DISABLE_SAFE_RENEGOTIATION";
constexpr const char* kOnlyTls11 = "NORMAL:-VERS-ALL:+VERS-TLS1.1:%DISABLE_SAFE_RENEGOTIATION";

/// Answers each request as an AMT whose host is suspended. `priorities`: see
/// gnutls_priority_init(3).
class OldAmt {
 public:
  explicit OldAmt(const char* priorities) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    daemon_ = MHD_start_daemon(MHD_USE_TLS | MHD_USE_INTERNAL_POLLING_THREAD, 0, nullptr, nullptr,
                               &OldAmt::answer, nullptr, MHD_OPTION_SOCK_ADDR, &address,
                               MHD_OPTION_HTTPS_MEM_KEY, key_.c_str(), MHD_OPTION_HTTPS_MEM_CERT,
                               certificate_.c_str(), MHD_OPTION_HTTPS_PRIORITIES, priorities,
                               MHD_OPTION_END);
    REQUIRE(daemon_ != nullptr);
  }
  ~OldAmt() { MHD_stop_daemon(daemon_); }
  OldAmt(const OldAmt&) = delete;
  OldAmt& operator=(const OldAmt&) = delete;

  std::string address() const {
    const auto* info = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_BIND_PORT);
    return "127.0.0.1:" + std::to_string(info->port);
  }

 private:
  static MHD_Result answer(void* /*data*/, MHD_Connection* connection, const char* /*url*/,
                           const char* /*method*/, const char* /*version*/, const char* /*body*/,
                           std::size_t* body_size, void** request) {
    const bool is_new = std::exchange(*request, connection) == nullptr;
    if (is_new || std::exchange(*body_size, 0) > 0) return MHD_YES;
    std::string text = "<e><Body><PowerState>4</PowerState></Body></e>";
    auto* response =
        MHD_create_response_from_buffer(text.size(), text.data(), MHD_RESPMEM_MUST_COPY);
    const MHD_Result result = MHD_queue_response(connection, MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    return result;
  }

  const std::string key_ = reactor::read_file(Certificates::get().file("good.key")).value();
  const std::string certificate_ = reactor::read_file(Certificates::get().file("good.pem")).value();
  MHD_Daemon* daemon_ = nullptr;
};

reactor::Result<drivers::power::Power> read_with(const OldAmt& amt, const std::string& pin) {
  AmtFixture fixture{"https://" + amt.address()};
  fixture.settings.pin = pin;
  if (pin.empty()) fixture.settings.ca_file = Certificates::get().file("ca.pem");
  return fixture.read();
}

/// The command of docs/power.md that prints a pin, for this address.
std::string documented_pin_command(const std::string& address) {
  const std::string page = reactor::read_file(NEMURI_SOURCE_DIR "/docs/power.md").value();
  const std::size_t begin = page.find("    openssl s_client");
  REQUIRE(begin != std::string::npos);
  std::string command = page.substr(begin, page.find("\n\n", begin) - begin);
  const std::string example = "10.0.1.12:443";
  REQUIRE(has(command, example));
  return command.replace(command.find(example), example.size(), address);
}

}  // namespace

TEST_CASE("old TLS: without secure renegotiation, the documented pin is enough") {
  const OldAmt amt{kWithoutRfc5746};
  const auto printed =
      drivers::os::run_and_wait({{"sh", "-c", documented_pin_command(amt.address())}, 20s});
  const std::string pin = Certificates::get().pin("good");
  CHECK(printed.out == pin + "\n");
  const auto power = read_with(amt, pin);
  INFO((power.ok() ? "" : power.error().detail));
  REQUIRE(power.ok());
  CHECK(power.value() == drivers::power::Power::asleep);
}

TEST_CASE("old TLS: without secure renegotiation, no pin or a wrong pin is refused with advice") {
  const OldAmt amt{kWithoutRfc5746};
  for (const auto& [pin, advice] :
       {std::pair<std::string, std::string>{"", "lacks secure renegotiation"},
        {Certificates::get().pin("selfsigned"), "another machine"},
        {"sha256//47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=", "the hash of an empty text"}}) {
    const reactor::Error error = read_with(amt, pin).error();
    INFO(error.detail);
    CHECK(error.code == Errc::refused);
    CHECK(has(error.detail, advice));
  }
}

TEST_CASE("old TLS: a BMC with only TLS 1.1 is refused, and the message says so") {
  const reactor::Error error =
      read_with(OldAmt{kOnlyTls11}, Certificates::get().pin("good")).error();
  INFO(error.detail);
  CHECK(error.code == Errc::refused);
  CHECK(has(error.detail, "only TLS 1.1 or older"));
}
