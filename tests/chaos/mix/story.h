// One run of one step: a client with queues of its own, so that it knows what each answer must be. Not thread-safe.
//
// Requests are in protobuf's text format. In requests and in Name, "$q" is the story's own name. A request with a field
// `queue` gets that name too, unless its text begins with "queue:".
#ifndef FILA_TESTS_CHAOS_MIX_STORY_H_
#define FILA_TESTS_CHAOS_MIX_STORY_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/chaos/mix/coverage.h"
#include "tests/chaos/mix/reply.h"
#include "tests/chaos/mix/wire.h"
#include "tests/simulation/base/random.h"

namespace fila::chaos {

// The names of all stories begin with this.
inline constexpr char kStoryPrefix[] = "story-";
// Its tasks stay through all faults, until the audit.
inline constexpr char kArchive[] = "archive";

// How long the mix waits for something that must happen. No fault lasts nearly as long.
inline constexpr absl::Duration kMixPatience = absl::Minutes(2);

// A change has an unknown outcome, and could still arrive, so later answers prove nothing. The step is dealt again.
class Abandoned : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

struct ArchivedTask {
  std::string payload;
  uint64_t priority = 0;
  std::string group;
};

// What all stories share. Thread-safe.
struct Stage {
  std::vector<Endpoint> nodes;     // by id - 1; does not change
  std::atomic<bool> calm = false;  // the faults are over, so calls get long deadlines
  std::atomic<bool> stopping = false;
  std::atomic<uint64_t> stories = 0;
  std::mutex mutex;
  std::map<std::string, ArchivedTask> archived;  // the confirmed tasks of kArchive, by id; guarded by mutex
};

class Story {
 public:
  // A gRPC stream. An error that a fault explains abandons the story.
  class Stream {
   public:
    Stream(Story* story, const std::string& method);
    void Write(const std::string& request);
    // Reads until `path` has at least `count` values.
    Reply Read(const std::string& path, size_t count = 1);
    // Closes this side and reads the rest. The stream must end with the error `reason`; empty: without an error.
    Reply Close(const std::string& reason = "");

   private:
    Story* story_;
    const MethodDescriptor* method_;
    GrpcCall call_;
    Coverage written_;
    std::string last_;
  };

  // Methods without an HTTP route always use gRPC.
  Story(Stage* stage, Transport transport, uint64_t seed);

  // Makes a call and returns its answer or error. Errors that a fault explains are not returned: the call is repeated
  // if it did nothing or only reads, and otherwise the story is abandoned.
  Reply Try(const std::string& method, const std::string& request = "");
  // The same for a call that must succeed. If it can be a part of a Settle, it is one half of the time.
  Reply Call(const std::string& method, const std::string& request = "");
  // The same for a call that must fail with this reason.
  void Refused(const std::string& reason, const std::string& method, const std::string& request = "");
  // As Try, but also repeats after an unknown outcome. For changes that do no harm if they arrive late.
  Reply Insist(const std::string& method, const std::string& request);

  // Repeats a read until Reply::Text(paths) is `expected`. Empty paths stand for the reason of the error.
  void Await(const std::string& method, const std::string& request, const std::string& paths,
             const std::string& expected);
  // The same, but returns false if that does not happen within `bound`.
  bool Becomes(const std::string& method, const std::string& request, const std::string& paths,
               const std::string& expected, absl::Duration bound);

  // Reads a page from the HTTP port, which must contain `expected`.
  std::string Page(const std::string& path, const std::string& expected);

  // Deletes what the story has created.
  void CleanUp();

  // The node of the last call. The story stays with it until it fails.
  int node() const { return node_; }
  void MoveTo(int node) { node_ = node; }
  int nodes() const { return static_cast<int>(stage_->nodes.size()); }
  // How many of its calls were repeated although they may have taken effect.
  int repeats() const { return repeats_; }
  std::string Name(const std::string& text = "$q") const;
  Stage& stage() { return *stage_; }
  sim::Random& random() { return random_; }
  const Coverage& used() const { return used_; }

 private:
  enum class IfUnknown { kAbandon, kRepeat };
  enum class Form { kOwnCall, kMaybeInSettle };

  std::unique_ptr<Message> Request(const MethodDescriptor& method, const std::string& text) const;
  Reply Send(const MethodDescriptor& method, const std::string& text, IfUnknown if_unknown, Form form);
  // Returns a node that answers, so that stories go on while another one is broken.
  const Endpoint& Node();
  absl::Duration Deadline() const;
  // Waits before the next attempt. Abandons the story if the mix is stopping or the attempts began too long ago.
  void Retry(absl::Time began, const std::string& problem);

  Stage* stage_;
  Transport transport_;
  sim::Random random_;
  std::string name_;
  int node_ = 0;  // 0: none is chosen
  int repeats_ = 0;
  Coverage used_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MIX_STORY_H_
