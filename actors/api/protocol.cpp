#include "actors/api/protocol.h"

#include <fmt/format.h>

#include "actors/base/text.h"

namespace actors::api {

using reactor::Errc;
using reactor::Error;

std::string answer_line(const Error& error) {
  return answer_line(Refusal{error.detail, error.code == Errc::busy});
}

std::string type_of(const JsonValue& answer) {
  std::string type;
  Reader{answer}("type", type);
  return type;
}

reactor::Result<std::string> op_of(const JsonValue& request) {
  Envelope envelope;
  if (!from_json(request, envelope))
    return Error{Errc::malformed,
                 R"(the request is not a JSON object with an "op", such as {"op":"tail"})"};
  if (envelope.version.value_or(kVersion) == kVersion) return envelope.op;
  return Error{
      Errc::refused,
      fmt::format("this command speaks version {} of the protocol, but the controller speaks "
                  "version {}; install the same nemuri for both, and restart the controller",
                  *envelope.version, kVersion)};
}

RequestReader::RequestReader(const JsonValue& request) {
  const auto members = request.children();
  for (std::size_t i = 0; i + 1 < members.size(); i += 2)
    unread_[members[i].body] = members[i + 1];
  Envelope envelope;
  Envelope::fields(*this, envelope);
}

std::optional<Error> RequestReader::error() const {
  if (wrong_.empty() && unread_.empty()) return std::nullopt;
  const std::string what = wrong_.empty()
                               ? "the unknown key " + in_quotes(clean_name(unread_.begin()->first))
                               : "a wrong value for " + in_quotes(wrong_);
  return Error{Errc::malformed, "the request has " + what + "; see docs/api.md"};
}

}  // namespace actors::api
