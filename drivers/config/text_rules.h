// Checks for text settings. Each check returns what is wrong and what to write, or nothing. An
// empty text selects the default, if there is one.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace drivers::config {

using TextFault = std::optional<std::string>;

/// A decimal number from 1 to 65535.
bool is_port(std::string_view text);

/// Checks the name of a host, pool or Redis user. Names appear in Redis keys and in messages.
TextFault bad_name(const std::string& text);
/// Turns a text into a valid name that `taken` lacks, and adds it there.
std::string unique_name(std::string text, std::set<std::string>& taken);
TextFault bad_group(const std::string& text);             ///< accepts a Unix group name, or empty
TextFault bad_path(const std::string& text);              ///< accepts an absolute path, or empty
TextFault bad_absolute_path(const std::string& text);     ///< must leave room for a socket name
TextFault bad_socket_path(const std::string& text);       ///< like bad_path(); must fit sun_path
TextFault bad_redis_url(const std::string& text);         ///< accepts an empty text
TextFault bad_listen_address(const std::string& text);    ///< accepts HOST:PORT, or empty
TextFault bad_listen_addresses(const std::string& text);  ///< the same, or several with commas
TextFault bad_network(const std::string& text);           ///< accepts ADDRESS or ADDRESS/BITS
TextFault bad_price(const std::string& text);             ///< accepts "0.30 EUR" etc., or empty
TextFault bad_libvirt_uri(const std::string& text);       ///< accepts an empty text
TextFault bad_uri_pattern(const std::string& text);       ///< accepts a libvirt URI with ADDRESS

/// Checks an argument list: the first argument must name a program, and none may contain a secret.
TextFault bad_command(const std::vector<std::string>& argv);

/// True if the key's name suggests that its value is a secret.
bool names_a_secret(const std::string& key);

}  // namespace drivers::config
