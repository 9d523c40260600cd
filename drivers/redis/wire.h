// Encodes and decodes what agents and the controller write into Redis: the streams with samples,
// commands and replies, and the hash of a host. Pure functions. design.md §5 lists the keys.
//
// Input is not trusted. A value that is missing, too long, negative, above 10^15 or out of order is
// malformed, and the error says what is wrong and where. All ids and texts that pass are printable.
#pragma once

#include "actors/ports/agent_commands.h"
#include "actors/ports/facts.h"
#include "actors/ports/store.h"
#include "drivers/redis/value.h"

namespace drivers::redis {

inline constexpr std::size_t kMaxVms = 4'096;  ///< most VMs on one host

inline constexpr std::int64_t kCommandsKept = 16;  ///< length of a stream `commands:H`

/// These limits ensure that CPU multiplied by time never overflows, whatever a host reports.
inline constexpr std::int64_t kMaxMcores = 1'000'000'000;
inline constexpr std::int64_t kMaxVcpus = 65'536;  ///< most vCPUs of a VM or a host
inline constexpr std::int64_t kMaxDtMs = 3'600'000;

/// An entry of `stats`, version 1, has these fields in this order: `v 1 host H boot B seq N inv REV
/// t_ms T wall_ms W dt_ms D cpu_mcores .. mem_kib .. rx .. tx .. rd .. wr ..`. Then it has one
/// field for each VM: `<uuid>` -> `cpu_mcores vcpus mem_kib rx tx rd wr cpu_wait_mcores`, and
/// `need_kib swapped_kib` unless both are 0. `mem_pressure` may come before the VMs. Newer agents
/// may add more. `rx tx rd wr` are the rates of ports::Io. VMs are sorted by UUID, so no VM can be
/// there twice.
Fields encode_stats(const actors::ports::HostSample& sample);

/// `fields` is the entry's array of field, text, field, text... The second function reads hiredis'
/// own reply without a copy. It is for the hot path (bench.md).
reactor::Result<actors::ports::HostSample> decode_stats(const Value& fields);
reactor::Result<actors::ports::HostSample> decode_stats(const redisReply& fields);

struct ReadBatch {
  explicit ReadBatch(actors::HostId host) { batch.host = std::move(host); }
  actors::ports::StatsBatch batch;
  std::string fault;  ///< describes the last malformed entry
};
/// Adds a list of entries to the batch. Entries that cannot be parsed or that name another host are
/// only counted. An entry without an id does not change `batch.first` and `batch.last`.
void read_stats(const redisReply& list, ReadBatch& into);

Fields encode_command(const actors::ports::AgentCommand& command);
reactor::Result<actors::ports::AgentCommand> decode_command(const Value& fields);

/// `command` may be empty in a reply `resumed`: then somebody else had put the host to sleep.
Fields encode_reply(const actors::ports::Reply& reply);
reactor::Result<actors::ports::Reply> decode_reply(const Value& fields);

/// Returns the command that reads a host's hash; pass its reply to decode_info(). If the hash is
/// larger than any agent writes, Redis returns 0 instead of the hash.
std::vector<std::string> ask_for_info(const std::string& key);

/// The hash of a host. Errors of decode_info(): malformed, or refused for an empty hash (the host
/// never sent host info).
Fields encode_info(const actors::ports::HostInfo& info);
reactor::Result<actors::ports::HostInfo> decode_info(const Value& fields);

}  // namespace drivers::redis
