// Reads a listing of any length, as in `for (const auto& page : Pages(client, &Client::ListTasks, request))`.
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_PAGES_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_PAGES_H_

#include <cstdint>
#include <iterator>
#include <utility>

#include "absl/status/statusor.h"
#include "client.h"

namespace fila::client {

inline constexpr uint32_t kPageSize = 1000;  // the most that a node returns

// Asks for a page only when the loop comes to it. An error is the last page. For one loop, on one thread.
template <typename Request, typename Response>
class Pages {
 public:
  struct Iterator {
    const absl::StatusOr<Response>& operator*() const { return pages->page_; }
    void operator++() { ended = !pages->Turn(); }
    bool operator==(std::default_sentinel_t) const { return ended; }

    Pages* pages;
    bool ended = false;
  };

  // A page_size of 0 becomes kPageSize.
  Pages(Client& client, absl::StatusOr<Response> (Client::*call)(Request), Request request = {})
      : client_(client), call_(call), request_(std::move(request)) {
    if constexpr (requires { request_.page_size(); }) {
      if (request_.page_size() == 0) request_.set_page_size(kPageSize);
    }
  }

  Iterator begin() {
    page_ = (client_.*call_)(request_);
    return {this};
  }
  std::default_sentinel_t end() const { return {}; }

  // The request for the next page.
  Request& request() { return request_; }

 private:
  bool Turn() {
    if (!page_.ok() || page_->next_page_token().empty()) return false;
    request_.set_page_token(page_->next_page_token());
    page_ = (client_.*call_)(request_);
    return true;
  }

  Client& client_;
  absl::StatusOr<Response> (Client::*const call_)(Request);
  Request request_;
  absl::StatusOr<Response> page_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_PAGES_H_
