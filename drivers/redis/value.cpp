#include "drivers/redis/value.h"

#include <hiredis/hiredis.h>

#include <charconv>
#include <optional>

#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

Value array(const redisReply& reply) {
  Value value;
  value.kind = Value::Kind::array;
  value.items.reserve(reply.elements);
  for (std::size_t i = 0; i < reply.elements; ++i)
    value.items.push_back(to_value(*reply.element[i]));
  return value;
}

std::optional<Entry> parse_entry(const Value& value) {
  if (value.items.size() != 2 || !is_stream_id(value.items[0].text)) return {};
  const std::vector<Value>& fields = value.items[1].items;
  if (fields.size() % 2 != 0) return {};
  Entry entry{{value.items[0].text}, {}};
  for (std::size_t i = 0; i < fields.size(); i += 2)
    entry.fields.emplace_back(fields[i].text, fields[i + 1].text);
  return entry;
}

}  // namespace

Value to_value(const redisReply& reply) {
  switch (reply.type) {
    case REDIS_REPLY_ARRAY: return array(reply);
    case REDIS_REPLY_INTEGER: return {Value::Kind::integer, reply.integer, {}, {}};
    case REDIS_REPLY_NIL: return {};
    default: return {Value::Kind::text, 0, std::string{reply.str, reply.len}, {}};
  }
}

Value as_value(const Fields& fields) {
  Value value;
  value.kind = Value::Kind::array;
  for (const auto& [name, text] : fields) {
    value.items.push_back({Value::Kind::text, 0, name, {}});
    value.items.push_back({Value::Kind::text, 0, text, {}});
  }
  return value;
}

Words with_fields(Words command, const Fields& fields) {
  for (const auto& [name, text] : fields) {
    command.push_back(name);
    command.push_back(text);
  }
  return command;
}

reactor::Result<std::vector<Entry>> parse_entries(const Value& list) {
  std::vector<Entry> entries;
  for (const Value& item : list.items) {
    auto entry = parse_entry(item);
    if (!entry)
      return reactor::Error{reactor::Errc::malformed,
                            "Redis answered with something else than entries"};
    entries.push_back(std::move(*entry));
  }
  return entries;
}

std::pair<std::uint64_t, std::uint64_t> as_numbers(const actors::StreamId& id) {
  std::pair<std::uint64_t, std::uint64_t> numbers{0, 0};
  if (!is_stream_id(id.text)) return numbers;
  const char *begin = id.text.data(), *end = begin + id.text.size();
  const auto first = std::from_chars(begin, end, numbers.first);
  std::from_chars(first.ptr + 1, end, numbers.second);
  return numbers;
}

// Creates a temporary consumer group at "$" and reads the id from that group. XINFO STREAM also has
// the id, but it would copy the first and the last entry, too.
std::string with_last_id(std::string_view script) {
  constexpr const char* kLastId = R"(
local function last_id(key)
  if redis.pcall('XGROUP', 'CREATE', key, 'nemuri', '$').err then return '0-0' end
  local id
  for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
    if group[2] == 'nemuri' then id = group[8] end
  end
  redis.call('XGROUP', 'DESTROY', key, 'nemuri')
  return id
end
)";
  return kLastId + std::string{script};
}

}  // namespace drivers::redis
