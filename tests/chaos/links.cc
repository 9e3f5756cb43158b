#include "tests/chaos/links.h"

#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "tests/integration/process.h"

namespace fila::chaos {
namespace {

// $1 is the number of nodes. Node N has the address 10.77.0.N, the clients have 10.77.0.254.
constexpr char kMakeNetwork[] = R"(set -e
PATH=$PATH:/usr/sbin:/sbin
mount --make-rprivate /
mount -t tmpfs none /run
ip link set lo up
ip link add nodes type bridge
ip addr add 10.77.0.254/24 dev nodes
ip link set nodes up
for id in $(seq "$1"); do
  ip netns add "node$id"
  ip link add "node$id" type veth peer name eth0 netns "node$id"
  ip link set "node$id" master nodes up
  ip -n "node$id" addr add "10.77.0.$id/24" dev eth0
  ip -n "node$id" link set eth0 up
  ip -n "node$id" link set lo up
done
nft -f - <<'RULES'
table bridge chaos {
  set cut { type ifname . ifname; }
  chain between { type filter hook forward priority 0; iifname . oifname @cut drop; }
}
RULES
)";

std::vector<std::string> MakeNetwork(int nodes) { return {"/bin/sh", "-c", kMakeNetwork, "sh", absl::StrCat(nodes)}; }

void Run(const std::vector<std::string>& command) {
  const testing::RunResult result = testing::RunProgram(command);
  FILA_INVARIANT(result.exit_code == 0, result.error.c_str());
}

// Binds a port until this process ends, without listening. Other tests see it in use, but a node can still listen,
// because it sets SO_REUSEADDR.
void Reserve(int port) {
  const int holder = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool bound = bind(holder, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  FILA_INVARIANT(bound, "a port that was free is still free");
  const int on = 1;
  setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
}

void Nft(const std::string& command) { Run({"/usr/sbin/nft", command}); }

}  // namespace

bool NamespaceLinks::Available() {
  std::vector<std::string> command = {"/usr/bin/unshare", "--net", "--mount"};
  for (std::string& word : MakeNetwork(1)) command.push_back(std::move(word));
  return testing::RunProgram(command).exit_code == 0;
}

NamespaceLinks::NamespaceLinks(int nodes) : nodes_(nodes) {
  FILA_INVARIANT(unshare(CLONE_NEWNET | CLONE_NEWNS) == 0, "namespaces are available");
  Run(MakeNetwork(nodes));
}

std::vector<std::string> NamespaceLinks::hosts() const {
  std::vector<std::string> hosts;
  for (int id = 1; id <= nodes_; ++id) hosts.push_back(absl::StrCat("10.77.0.", id));
  return hosts;
}

std::vector<std::string> NamespaceLinks::Enter(int id) {
  return {"/usr/sbin/ip", "netns", "exec", absl::StrCat("node", id)};
}

void NamespaceLinks::Cut(const std::vector<Way>& ways) {
  std::string elements;
  for (const Way& way : ways) {
    absl::StrAppend(&elements, elements.empty() ? "" : ", ", "node", way.from, " . node", way.to);
  }
  Nft(absl::StrCat("add element bridge chaos cut { ", elements, " }"));
}

void NamespaceLinks::Heal() { Nft("flush set bridge chaos cut"); }

ProxyLinks::ProxyLinks(testing::Cluster* cluster) : cluster_(cluster) {
  for (int id = 1; id <= cluster->size(); ++id) {
    for (const int port : {cluster->port(id), cluster->json_port(id), cluster->http_port(id)}) Reserve(port);
  }
}

void ProxyLinks::Cut(const std::vector<Way>& ways) {
  for (const Way& way : ways) cluster_->StallLink(way.from, way.to);
}

void ProxyLinks::Heal() {
  for (int a = 1; a <= cluster_->size(); ++a) {
    for (int b = a + 1; b <= cluster_->size(); ++b) cluster_->HealLink(a, b);
  }
}

}  // namespace fila::chaos
