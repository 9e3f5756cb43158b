#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/text/host_port.h"
#include "common/text/quoted.h"
#include "common/text/values.h"
#include "common/time/time_text.h"
#include "server/settings/node_config.h"
#include "server/settings/setting_table.h"

namespace fila {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

using Flags = std::vector<std::pair<std::string, std::string>>;

// Returns the configuration for these flags, or the first error.
absl::StatusOr<NodeConfig> Configure(const Flags& flags) {
  NodeConfig config;
  for (const auto& [name, text] : flags) {
    for (const NodeSetting& setting : NodeSettings()) {
      if (setting.name != name) continue;
      if (absl::Status status = setting.set(text, &config); !status.ok()) return status;
    }
  }
  if (absl::Status status = CompleteNodeConfig(&config); !status.ok()) return status;
  return config;
}

std::string ErrorOf(const Flags& flags) {
  const absl::StatusOr<NodeConfig> config = Configure(flags);
  EXPECT_EQ(config.status().code(), absl::StatusCode::kInvalidArgument) << flags.front().second;
  return std::string(config.status().message());
}

TEST(Config, DefaultsDependOnTheId) {
  const absl::StatusOr<NodeConfig> config = Configure({{"id", "3"}});
  ASSERT_TRUE(config.ok());
  EXPECT_EQ(config->id, NodeId{3});
  EXPECT_EQ(config->port, 50053);
  EXPECT_EQ(config->json_port, 8002);
  EXPECT_EQ(config->http_port, 8082);
  EXPECT_TRUE(config->json_reply_hosts.empty());
  EXPECT_EQ(config->advertise, "127.0.0.1:50053");
  EXPECT_EQ(config->data_dir, "data/3");
  EXPECT_TRUE(config->peers.empty());
  EXPECT_EQ(config->heartbeat_interval, absl::Milliseconds(100));
  EXPECT_EQ(config->min_free_disk, uint64_t{512} << 20);
  EXPECT_EQ(config->max_attempts, 20U);
}

TEST(Config, APathWithLeftoversOfAnEnvFileIsRefused) {
  const Flags leftovers = {{"\"/srv/fila\"", "quotes"},
                           {"'/srv/fila'", "quotes"},
                           {"/srv/fila\r", "carriage return"},
                           {" /srv/fila", "white space"},
                           {"/srv/fila\t", "white space"},
                           {"/srv/fila # fast", "comment"},
                           {"~/fila", "~"},
                           {"$HOME/fila", "variable"},
                           {"/srv/${NAME}", "variable"}};
  for (const char* name : {"data_dir", "restore", "tls_cert", "tls_key", "tls_ca", "peer_tls_cert", "peer_tls_key",
                           "peer_tls_ca", "auth_file"}) {
    for (const auto& [path, why] : leftovers) {
      EXPECT_THAT(ErrorOf({{name, path}}), AllOf(HasSubstr(name), HasSubstr(": this "), HasSubstr(why)));
    }
  }
  for (const char* path : {"/srv/my fila", "/srv/ana's/fila", "/srv/#2", "./~", "/srv/a$b"}) {
    EXPECT_TRUE(Configure({{"data_dir", path}}).ok()) << path;
  }
}

TEST(Config, OtherHostsThanLoopbackMustBeAllowed) {
  for (const char* host : {"127.0.0.1", "127.1.2.3", "::1", "[::1]", "localhost"}) {
    EXPECT_TRUE(Configure({{"host", host}}).ok()) << host;
  }
  for (const char* host : {"0.0.0.0", "::", "192.0.2.7", "2001:db8::1", "node1", "localhost.example"}) {
    EXPECT_THAT(ErrorOf({{"host", host}}), AllOf(HasSubstr(host), HasSubstr("--allow_insecure_bind"))) << host;
    EXPECT_TRUE(Configure({{"host", host}, {"allow_insecure_bind", "true"}}).ok()) << host;
  }
}

TEST(Config, GivenValuesOverrideDefaults) {
  const absl::StatusOr<NodeConfig> config = Configure({{"id", "2"},
                                                       {"host", "::1"},
                                                       {"port", "7000"},
                                                       {"peers", "127.0.0.1:50053:3, a.example:50051:1"},
                                                       {"data_dir", "/tmp/x"},
                                                       {"heartbeat_timeout", "1.5s"},
                                                       {"lease_default", "12h"},
                                                       {"min_free_disk", "0"},
                                                       {"mutex_mode", "classic"},
                                                       {"preempt", "false"},
                                                       {"handover_interval", "0"},
                                                       {"max_request_bytes", "8MiB"}});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->advertise, "[::1]:7000");
  EXPECT_EQ(config->data_dir, "/tmp/x");
  EXPECT_EQ(config->heartbeat_timeout, absl::Milliseconds(1500));
  EXPECT_EQ(config->lease_default, absl::Hours(12));
  EXPECT_EQ(config->min_free_disk, 0u);
  EXPECT_EQ(config->mutex_mode, "classic");
  EXPECT_FALSE(config->preempt);
  EXPECT_EQ(config->handover_interval, absl::ZeroDuration());
  EXPECT_EQ(config->max_request_bytes, uint64_t{8} << 20);
  const std::vector<PeerConfig> peers = {{NodeId{1}, "a.example:50051"}, {NodeId{3}, "127.0.0.1:50053"}};
  EXPECT_EQ(config->peers, peers);
  EXPECT_EQ(config->Members(), (std::vector<NodeId>{NodeId{1}, NodeId{2}, NodeId{3}}));
}

TEST(Config, PortsCanBeTurnedOffAndMustDiffer) {
  EXPECT_EQ(Configure({{"json_port", "0"}})->json_port, 0);
  EXPECT_EQ(Configure({{"json_port", "9000"}})->json_port, 9000);
  EXPECT_THAT(ErrorOf({{"json_port", "65536"}}), AllOf(HasSubstr("--json_port"), HasSubstr("0 for no JSON gateway")));
  EXPECT_THAT(ErrorOf({{"json_port", "50051"}}), HasSubstr("port for gRPC"));
  EXPECT_EQ(Configure({{"http_port", "0"}})->http_port, 0);
  EXPECT_THAT(ErrorOf({{"http_port", "x"}}), AllOf(HasSubstr("--http_port"), HasSubstr("0 for no HTTP")));
  EXPECT_THAT(ErrorOf({{"http_port", "50051"}}), HasSubstr("port for gRPC"));
  EXPECT_THAT(ErrorOf({{"http_port", "8000"}}), HasSubstr("port for JSON lines"));
  EXPECT_TRUE(Configure({{"http_port", "0"}, {"json_port", "0"}}).ok());
  EXPECT_THAT(ErrorOf({{"id", "60000"}, {"port", "1000"}}), HasSubstr("--json_port: its default, 7999 + id"));
  EXPECT_EQ(Configure({{"json_reply_hosts", "10.0.0.0/8, fd00::/8"}})->json_reply_hosts.size(), 2U);
  EXPECT_THAT(ErrorOf({{"json_reply_hosts", "10.0.0.0/8,any"}}),
              AllOf(HasSubstr("--json_reply_hosts"), HasSubstr("\"any\" is not a numeric address")));
}

TEST(Config, ErrorsNameTheFlagAndItsRange) {
  EXPECT_THAT(ErrorOf({{"id", "0"}}), AllOf(HasSubstr("--id \"0\""), HasSubstr("1 to 1000000")));
  EXPECT_THAT(ErrorOf({{"id", "1000001"}}), HasSubstr("1 to 1000000"));
  EXPECT_THAT(ErrorOf({{"id", "+1"}}), HasSubstr("--id"));
  EXPECT_THAT(ErrorOf({{"port", "65536"}}), AllOf(HasSubstr("--port"), HasSubstr("1 to 65535")));
  for (const char* bad : {"", "[]", "a b", "[[a]]"}) {
    EXPECT_THAT(ErrorOf({{"host", bad}}), AllOf(HasSubstr("--host"), HasSubstr("give an address or name"))) << bad;
  }
  EXPECT_THAT(ErrorOf({{"advertise", "[a]]:1"}}), AllOf(HasSubstr("--advertise"), HasSubstr("host:port")));
  EXPECT_THAT(ErrorOf({{"data_dir", ""}}), HasSubstr("--data_dir"));
  EXPECT_THAT(ErrorOf({{"advertise", "somewhere"}}), AllOf(HasSubstr("--advertise"), HasSubstr("host:port")));
  EXPECT_THAT(ErrorOf({{"heartbeat_interval", "100"}}), AllOf(HasSubstr("--heartbeat_interval"), HasSubstr("100ms")));
  EXPECT_THAT(ErrorOf({{"lease_default", "500ms"}}), AllOf(HasSubstr("--lease_default"), HasSubstr("1s to 12h")));
  EXPECT_THAT(ErrorOf({{"dedup_window", "-1s"}}), HasSubstr("--dedup_window"));
  for (const char* bad : {"0", "1001", "-1", "many", ""}) {
    EXPECT_THAT(ErrorOf({{"max_attempts", bad}}), AllOf(HasSubstr("--max_attempts"), HasSubstr("1 to 1000"))) << bad;
  }
  EXPECT_THAT(ErrorOf({{"request_timeout", "inf"}}), HasSubstr("--request_timeout"));
  EXPECT_THAT(ErrorOf({{"mutex_mode", "lazy"}}), AllOf(HasSubstr("--mutex_mode"), HasSubstr("cached or classic")));
  EXPECT_THAT(ErrorOf({{"preempt", "maybe"}}), AllOf(HasSubstr("--preempt"), HasSubstr("true or false")));
  EXPECT_THAT(ErrorOf({{"handover_interval", "60"}}), HasSubstr("--handover_interval"));
  EXPECT_THAT(ErrorOf({{"min_free_disk", "much"}}), AllOf(HasSubstr("--min_free_disk"), HasSubstr("512MiB")));
  EXPECT_THAT(ErrorOf({{"max_request_bytes", "16MiB"}}), AllOf(HasSubstr("--max_request_bytes"), HasSubstr("8MiB")));
}

TEST(Config, ErrorsAreOneLine) {
  for (const NodeSetting& setting : NodeSettings()) {
    if (setting.name == "host" || setting.name == "data_dir" || setting.value_name == "FILE") continue;
    EXPECT_THAT(ErrorOf({{setting.name, "?"}}), AllOf(HasSubstr("--" + setting.name), Not(HasSubstr("\n"))));
  }
}

TEST(Config, TlsFilesMustBeSetTogether) {
  EXPECT_THAT(ErrorOf({{"tls_cert", "c"}}), HasSubstr("--tls_key"));
  EXPECT_THAT(ErrorOf({{"tls_key", "k"}}), HasSubstr("--tls_cert"));
  EXPECT_THAT(ErrorOf({{"tls_client_auth", "require"}}), HasSubstr("--tls_cert"));
  EXPECT_THAT(ErrorOf({{"tls_cert", "c"}, {"tls_key", "k"}, {"tls_client_auth", "require"}}), HasSubstr("--tls_ca"));
  EXPECT_THAT(ErrorOf({{"tls_cert", "c"}, {"tls_key", "k"}, {"tls_ca", "a"}}), HasSubstr("--tls_client_auth"));
  for (const char* given : {"peer_tls_cert", "peer_tls_key", "peer_tls_ca"}) {
    EXPECT_THAT(ErrorOf({{given, "x"}}), HasSubstr("used together")) << given;
  }
  EXPECT_TRUE(Configure({{"tls_cert", "c"}, {"tls_key", "k"}, {"tls_ca", "a"}, {"tls_client_auth", "require"}}).ok());
}

// Nodes trust the calls that other nodes forward. So if clients must prove who they are, nodes must too.
TEST(Config, IfClientsAreAuthenticatedNodesMustBeToo) {
  const std::pair<std::string, std::string> peers = {"peers", "127.0.0.1:7002:2,127.0.0.1:7003:3"};
  EXPECT_THAT(ErrorOf({peers, {"auth_file", "a"}}), HasSubstr("--peer_tls_cert"));
  EXPECT_THAT(ErrorOf({peers, {"tls_cert", "c"}, {"tls_key", "k"}}), HasSubstr("--peer_tls_cert"));
  EXPECT_TRUE(
      Configure({peers, {"auth_file", "a"}, {"peer_tls_cert", "c"}, {"peer_tls_key", "k"}, {"peer_tls_ca", "a"}}).ok());
  EXPECT_TRUE(Configure({{"auth_file", "a"}}).ok()) << "a node alone";
}

TEST(Config, WithTlsOtherHostsAreAllowedButNotForPlainText) {
  const std::pair<std::string, std::string> host = {"host", "0.0.0.0"};
  const std::pair<std::string, std::string> cert = {"tls_cert", "c"};
  const std::pair<std::string, std::string> key = {"tls_key", "k"};
  const std::pair<std::string, std::string> auth = {"auth_file", "a"};
  const absl::StatusOr<NodeConfig> config = Configure({host, cert, key, auth});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->json_port, 0) << "JSON lines are plain text";
  EXPECT_THAT(ErrorOf({host, cert, key, auth, {"json_port", "8000"}}), HasSubstr("--json_port 0"));
  EXPECT_TRUE(Configure({host, cert, key, {"json_port", "8000"}, {"allow_insecure_bind", "true"}}).ok());
  EXPECT_EQ(Configure({cert, key})->json_port, 8000) << "loopback";
}

TEST(Config, BeyondLoopbackANodeMustKnowItsCallers) {
  const std::pair<std::string, std::string> cert = {"tls_cert", "c"};
  const std::pair<std::string, std::string> key = {"tls_key", "k"};
  for (const char* name : {"0.0.0.0", "::", "192.0.2.1", "node.example"}) {
    const std::pair<std::string, std::string> host = {"host", name};
    EXPECT_THAT(ErrorOf({host}), HasSubstr("set --tls_cert, --tls_key and --auth_file"));
    EXPECT_THAT(ErrorOf({host}), HasSubstr("make-certificates.sh cluster"));
    EXPECT_THAT(ErrorOf({host, cert, key}), HasSubstr("set --auth_file for tokens, or --tls_client_auth require"));
    EXPECT_THAT(ErrorOf({host, {"auth_file", "a"}}), HasSubstr("set --tls_cert and --tls_key"));
    EXPECT_TRUE(Configure({host, cert, key, {"auth_file", "a"}}).ok());
    EXPECT_TRUE(Configure({host, cert, key, {"tls_ca", "a"}, {"tls_client_auth", "require"}}).ok());
    EXPECT_TRUE(Configure({host, cert, key, {"allow_insecure_bind", "true"}}).ok());
  }
}

TEST(Config, EveryHelpNamesItsDefault) {
  for (const NodeSetting& setting : NodeSettings()) EXPECT_THAT(setting.help, HasSubstr("(default ")) << setting.name;
}

TEST(Config, LargeIdsNeedAnExplicitPort) {
  EXPECT_THAT(ErrorOf({{"id", "60000"}}), HasSubstr("--port"));
  EXPECT_TRUE(Configure({{"id", "20000"}, {"port", "6000"}}).ok());
}

TEST(Config, AllNodesCanHaveTheSamePeers) {
  const std::string all = "10.0.0.1:7000:1,10.0.0.2:7000:2,10.0.0.3:7000:3";
  const absl::StatusOr<NodeConfig> config =
      Configure({{"id", "2"}, {"host", "0.0.0.0"}, {"allow_insecure_bind", "true"}, {"peers", all}});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->peers, (std::vector<PeerConfig>{{NodeId{1}, "10.0.0.1:7000"}, {NodeId{3}, "10.0.0.3:7000"}}));
  EXPECT_EQ(config->advertise, "10.0.0.2:7000");
  EXPECT_EQ(config->port, 7000);

  const absl::StatusOr<NodeConfig> other =
      Configure({{"id", "2"}, {"port", "7002"}, {"advertise", "a.example:1"}, {"peers", all}});
  ASSERT_TRUE(other.ok()) << other.status();
  EXPECT_EQ(other->advertise, "a.example:1");
  EXPECT_EQ(other->port, 7002);
}

TEST(Config, ANodeOfAClusterNeedsAnAddressForTheOthers) {
  const std::pair<std::string, std::string> insecure = {"allow_insecure_bind", "true"};
  const std::pair<std::string, std::string> peers = {"peers", "10.0.0.2:50052:2,10.0.0.3:50053:3"};
  for (const char* host : {"0.0.0.0", "::"}) {
    EXPECT_THAT(ErrorOf({{"host", host}, insecure, peers}), AllOf(HasSubstr(host), HasSubstr("--advertise"))) << host;
    EXPECT_TRUE(Configure({{"host", host}, insecure, peers, {"advertise", "10.0.0.1:50051"}}).ok()) << host;
    EXPECT_TRUE(Configure({{"host", host}, insecure}).ok()) << "a node alone";
  }
}

TEST(Config, PeersAreNamedOnce) {
  EXPECT_THAT(ErrorOf({{"id", "1"}, {"peers", "127.0.0.1:50052:2,127.0.0.1:50051:1,127.0.0.1:50061:1"}}),
              HasSubstr("id 1 twice"));
  EXPECT_THAT(ErrorOf({{"peers", "127.0.0.1:50052:2,127.0.0.1:50053:2"}}), HasSubstr("id 2 twice"));
  EXPECT_THAT(ErrorOf({{"peers", "127.0.0.1:50052:2,127.0.0.1:50052:3"}}), HasSubstr("127.0.0.1:50052 twice"));
  EXPECT_THAT(ErrorOf({{"peers", "127.0.0.1:50051:2,127.0.0.1:50052:3"}}), HasSubstr("this node's own"));
  EXPECT_THAT(ErrorOf({{"peers", "127.0.0.1:50052"}}), HasSubstr("host:port:id"));
  EXPECT_EQ(Configure({{"peers", "a:1:2, b:1:3,\r"}})->peers.size(), 2U);
}

TEST(Config, AnyNumberOfNodesUpToTenCanBeListed) {
  std::string peers;
  for (int id = 2; id <= 10; ++id) {
    peers += "a:" + std::to_string(id) + ":" + std::to_string(id) + ",";
    EXPECT_TRUE(Configure({{"peers", peers}}).ok()) << peers;
  }
  EXPECT_THAT(ErrorOf({{"peers", peers + "a:11:11"}}), HasSubstr("the limit is 10"));
}

TEST(Config, TheHeartbeatTimeoutMustExceedTheInterval) {
  EXPECT_THAT(ErrorOf({{"heartbeat_timeout", "100ms"}}), HasSubstr("--heartbeat_interval"));
}

TEST(Config, ARequestMustHaveRoomForThePayload) {
  EXPECT_THAT(ErrorOf({{"max_payload_bytes", "4MiB"}}), HasSubstr("--max_request_bytes"));
  EXPECT_TRUE(Configure({{"max_payload_bytes", "4MiB"}, {"max_request_bytes", "5MiB"}}).ok());
}

TEST(Config, AddressesAreReadAndWritten) {
  const absl::StatusOr<HostPort> v6 = ParseHostPort("[fe80::1]:80");
  ASSERT_TRUE(v6.ok());
  EXPECT_EQ(*v6, (HostPort{"fe80::1", 80}));
  EXPECT_EQ(JoinHostPort("fe80::1", 80), "[fe80::1]:80");
  EXPECT_EQ(JoinHostPort("localhost", 80), "localhost:80");
  for (const char* bad : {"", "host", ":80", "host:", "host:0", "host:65536", "host:-1", "::1:80", "[::1]", "a[b]:1",
                          "m\u00fcnchen:1", "a b:1", "a\n:1"}) {
    EXPECT_FALSE(ParseHostPort(bad).ok()) << bad;
  }
}

TEST(Values, DurationsRatesAndSwitchesAreReadAsTyped) {
  for (const char* text : {"1h30m", "1h 30min", " 90 minutes\r", "1.5H", "1 hour, 30 mins"}) {
    EXPECT_EQ(ParseDuration(text).value(), absl::Minutes(90)) << text;
  }
  EXPECT_EQ(ParseDuration("1w 1.5d").value(), absl::Hours(204));
  for (const auto& [text, cause] : {std::pair("5", "unit"),
                                    {"1h30", "unit"},
                                    {"1,5h", "comma"},
                                    {"1M", "months"},
                                    {"PT5M", "not a duration"},
                                    {"1d-1h", "not a duration"},
                                    {"", "not a duration"},
                                    {"1..5d", "not a duration"}}) {
    EXPECT_THAT(std::string(ParseDuration(text).status().message()), HasSubstr(cause)) << text;
  }
  for (const char* text : {"0.5", "5e-1", "30/min", "30 per minute", "1 / 2s"}) EXPECT_EQ(ParseRate(text).value(), 0.5);
  for (const char* text : {"", "nan", "1/0s", "1/", "1/s/s", "0,5"}) EXPECT_FALSE(ParseRate(text).ok()) << text;
  for (const char* text : {"True", "YES", "on", "1\r"}) EXPECT_TRUE(ParseSwitch(text).value()) << text;
  for (const char* text : {"false", "No", "off", "0"}) EXPECT_FALSE(ParseSwitch(text).value()) << text;
  EXPECT_FALSE(ParseSwitch("").ok());
}

TEST(Values, TimesAreReadAsTypedAndAsPrinted) {
  const absl::Time meant = absl::FromCivil(absl::CivilHour(2026, 7, 1, 18), absl::UTCTimeZone());
  const absl::Time now = meant - absl::Hours(2);
  for (const char* text : {"2026-07-01 18:00:00 UTC", "2026-07-01 18:00:00.000 UTC", "2026-07-01T18:00:00.000000Z",
                           "2026-07-01 19:00:00 +01:00", "2026-07-01 14:30-0330", "2026-07-01T18:00Z", "18:00 utc",
                           "2026/07/01 19:00 Europe/Lisbon", "Wed, 01 Jul 2026 18:00:00 GMT", "6pm UTC", "20:00+02",
                           "2026-07-01 7:00 PM UTC+1"}) {
    EXPECT_EQ(ParseMoment(text, now).value_or(now), meant) << text;
  }
  for (const auto& [text, cause] : {std::pair("01/07/2026 18:00", "month first"),
                                    {"18:00 CET", "time zone"},
                                    {"2026-07-01", "time of day"},
                                    {"2026-02-30 18:00", "not a time"}}) {
    EXPECT_THAT(std::string(ParseMoment(text, now).status().message()), HasSubstr(cause)) << text;
  }
}

TEST(Values, ATimeZoneMeansTheSameOnEveryMachine) {
  EXPECT_EQ(ParseTimeZone(" america/new york").value().name(), "America/New_York");
  for (const char* text : {"UTC-3", "-03:00", "-0300", "Fixed/UTC-03:00:00"}) {
    EXPECT_EQ(ParseTimeZone(text).value_or(absl::UTCTimeZone()).name(), "Fixed/UTC-03:00:00") << text;
  }
  for (const char* text : {"localtime", "Etc/../localtime", "/usr/share/zoneinfo/UTC", "file:UTC", "./UTC", "Europe",
                           "libc:localtime", "Mars/Olympus", "zone.tab", "+25", ""}) {
    EXPECT_FALSE(ParseTimeZone(text).ok()) << text;
  }
}

TEST(Config, SizesAreReadAndWritten) {
  EXPECT_EQ(ParseSize("512mb").value(), 512'000'000U);
  EXPECT_EQ(ParseSize("1.5Gi").value(), uint64_t{3} << 29);
  EXPECT_EQ(ParseSize("0.0001kB").value(), 1U) << "0 can mean no limit";
  EXPECT_EQ(ParseSize("0").value(), 0u);
  EXPECT_EQ(ParseSize("4096").value(), 4096u);
  EXPECT_EQ(ParseSize("512MiB").value(), uint64_t{512} << 20);
  EXPECT_EQ(ParseSize("2 GiB").value(), uint64_t{2} << 30);
  EXPECT_EQ(FormatSize(uint64_t{512} << 20), "512MiB");
  EXPECT_EQ(FormatSize(1000), "1000B");
  EXPECT_EQ(FormatSize(0), "0B");
  for (const char* bad : {"", "MiB", "-1", "1M", "1.500", "1,5MB", "18446744073709551615KiB", "99999999999999999999"}) {
    EXPECT_FALSE(ParseSize(bad).ok()) << bad;
  }
}

TEST(Quoted, StaysOneValueOnOneLine) {
  EXPECT_EQ(Quoted("say \"no\"\nor\tyes"), "\"say 'no' or yes\"");
  EXPECT_EQ(Quoted(""), "\"\"");
}

}  // namespace
}  // namespace fila
