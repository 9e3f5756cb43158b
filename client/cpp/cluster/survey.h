// Collects what the search for a leader finds out about the nodes, to explain to people why they must wait.
#ifndef FILA_CLIENT_CPP_CLUSTER_SURVEY_H_
#define FILA_CLIENT_CPP_CLUSTER_SURVEY_H_

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "fila/v1/cluster.pb.h"

namespace fila::client {

// Thread-safe.
class Survey {
 public:
  // Records that the node at `address` answered, or that it did not; `why` is then for people.
  void Answered(const std::string& address, const v1::GetClusterStatusResponse& answer);
  void Failed(const std::string& address, std::string why);

  // Says why no node serves, such as "1 of 3 nodes responds, 2 are needed; nodes 1 and 3 are unreachable". Empty if
  // there is a leader and a majority, or nothing is known.
  std::string Describe() const;

 private:
  struct Finding {
    std::chrono::steady_clock::time_point at;
    std::optional<v1::GetClusterStatusResponse> answer;
    std::string why;
  };
  void Put(const std::string& address, Finding finding);

  mutable std::mutex mutex_;
  std::map<std::string, Finding> findings_;  // the last one for each address
};

// The node's warnings about `peers`, each after "; ". A node with an outdated list can miss a leader that others see.
std::string WarningsAboutPeers(const v1::GetClusterStatusResponse& answer);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_SURVEY_H_
