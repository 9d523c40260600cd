// Checks for the settings of a wake method (`hosts[].wake`). See text_rules.h.
#pragma once

#include "drivers/config/text_rules.h"

namespace drivers::config {

TextFault bad_mac(const std::string& text);          ///< 52:54:00:00:00:01 or 52-54-00-00-00-01
TextFault bad_broadcast(const std::string& text);    ///< IPv4 broadcast address of a subnet
TextFault bad_bmc_address(const std::string& text);  ///< IPv4, IPv6 or a name; no port
TextFault bad_ipmi_user(const std::string& text);    ///< IPMI 2.0 §22.28: at most 16 bytes
TextFault bad_web_user(const std::string& text);
TextFault bad_web_address(const std::string& text);    ///< http(s)://HOST[:PORT]
TextFault bad_resource_path(const std::string& text);  ///< such as /redfish/v1/Systems/1
TextFault bad_secret(const std::string& text);  ///< a file path or a credential name; see secret.h
TextFault bad_pin(const std::string& text);     ///< sha256//BASE64, or empty

}  // namespace drivers::config
