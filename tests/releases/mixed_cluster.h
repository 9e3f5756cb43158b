// A cluster whose nodes run different builds. upgrade_test.sh passes the release's folder in the environment.
#ifndef FILA_TESTS_RELEASES_MIXED_CLUSTER_H_
#define FILA_TESTS_RELEASES_MIXED_CLUSTER_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/version.h"
#include "tests/integration/cluster.h"

namespace fila::testing {

using Words = std::vector<std::string>;

inline std::string Setting(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  EXPECT_NE(value, nullptr) << name << " is not set: run tests/releases/upgrade_test.sh";
  return value == nullptr ? "" : value;
}

struct Build {
  std::string filad;
  std::string version;
};

inline Build ThisBuild() { return {.filad = BinaryDirectory() + "/filad", .version = Version()}; }

inline Build LastRelease() {
  const std::string filad = Setting("LAST_RELEASE") + "/filad";
  const Words said = absl::StrSplit(RunProgram({filad, "--version"}).out, absl::ByAnyChar(" \n"), absl::SkipEmpty());
  EXPECT_FALSE(said.empty()) << filad << " does not run";
  return {.filad = filad, .version = said.empty() ? "" : said.back()};
}

// Three nodes, each with a build of its own.
class MixedCluster : public Cluster {
 public:
  explicit MixedCluster(const Build& build, ClusterLinks links = ClusterLinks::kPlain) : Cluster(3, links) {
    for (int id = 1; id <= size(); ++id) StartAs(id, build);
  }

  // Stops a node in good order, and starts `build` on its data.
  void Replace(int id, const Build& build) {
    EXPECT_EQ(Terminate(id), 0) << "node " << id;
    StartAs(id, build);
  }

  // Waits until every node follows a leader and reaches the others, as an operator does before the next step.
  bool WaitUntilWhole() {
    return WaitUntil(kPatience, [&] {
      for (int id = 1; id <= size(); ++id) {
        v1::GetClusterStatusResponse status;
        if (!api(id).Status(&status).ok() || status.leader_id() == 0) return false;
        for (const v1::Member& member : status.members()) {
          if (!member.reachable() || member.committed_index() + kLagMax < status.commit_index()) return false;
        }
      }
      return true;
    });
  }

  bool MakeLeader(int id) const {
    return WaitUntil(kPatience, [&] {
      return Fila(*this, {"cluster", "transfer", "--to", absl::StrCat(id)}).exit_code == 0;
    });
  }

  RunResult Ask(int id, Words arguments) const {
    arguments.insert(arguments.begin(), {BinaryDirectory() + "/fila", "--server", address(id)});
    return RunProgram(arguments, 2 * kPatience);
  }

  // `fila status` shows the version of each node, as text and as JSON, whichever node it asks.
  void ExpectVersions() const {
    for (int id = 1; id <= size(); ++id) {
      Words in_text;
      Words in_json;
      WaitUntil(kPatience, [&] {
        in_text = VersionsInText(Ask(id, {"status"}).out);
        in_json = VersionsInJson(Ask(id, {"status", "--json"}).out);
        return in_text == versions_ && in_json == versions_;
      });
      EXPECT_EQ(in_text, versions_) << "as node " << id << " sees it";
      EXPECT_EQ(in_json, versions_) << "as node " << id << " sees it";
    }
  }

  void ExpectSameStates() const {
    const RunResult verified = Fila(*this, {"cluster", "verify"});
    EXPECT_EQ(verified.exit_code, 0) << verified.out << verified.error;
  }

 private:
  static constexpr uint64_t kLagMax = 1'000;

  static Words VersionsInText(const std::string& text) {
    Words versions;
    for (const absl::string_view line : absl::StrSplit(text, '\n')) {
      const Words cells = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (cells.size() > 2 && absl::StartsWith(cells[1], "127.0.0.1:")) versions.push_back(cells.back());
    }
    return versions;
  }

  static Words VersionsInJson(const std::string& json) {
    const Words parts = absl::StrSplit(json, '"');
    Words versions;
    for (size_t i = 0; i + 2 < parts.size(); ++i) {
      if (parts[i] == "version") versions.push_back(parts[i + 2]);
    }
    return versions;
  }

  void StartAs(int id, const Build& build) {
    set_program(id, build.filad);
    versions_.at(static_cast<size_t>(id) - 1) = build.version;
    Start(id);
  }

  Words versions_ = Words(3);
};

}  // namespace fila::testing

#endif  // FILA_TESTS_RELEASES_MIXED_CLUSTER_H_
