// The format of a journal file: one line of JSON for each entry, then lines with its samples.
//   {"journal":{field:text}}
//   {"stats":"HOST FIRST LAST","samples":[{field:text}]}
// `nemuri replay --save` and `nemuri sim` write this format. `nemuri replay --file` reads it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/messages/input.h"

namespace tools::sim {

/// The samples of a range of a host's stream. Errors: unreachable, malformed.
using ReadSamples = std::function<reactor::Result<std::vector<actors::ports::HostSample>>(
    const actors::input::Stats& range)>;

/// Returns "HOST FIRST LAST": the host, and the stream ids of its first and last sample.
std::string range_name(const actors::input::Stats& range);

/// Returns the lines of one entry, each with a newline. Errors: those of reading samples.
reactor::Result<std::string> lines_of(const actors::ports::JournalFields& entry,
                                      const ReadSamples& read_samples);

}  // namespace tools::sim
