// Leaves some messages for an unreachable node with a peer (server/algorithms/mailbox.h lists which). Client calls that
// wait for a leader are in calls/ instead.
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/links/links.h"

namespace fila::replica {

// Leaves the message with a peer that reaches the target. If there is none, the reachable peer with the highest id gets
// it, because that is likely to lead next. Without any peer, it stays here.
void Links::LeaveMail(peer::v1::Envelope message) {
  const NodeId target{message.target()};
  NodeId holder = kNoNode;
  bool holder_sees = false;
  for (const auto& [id, link] : links_) {
    if (id == target || !Reachable(id)) continue;
    const bool sees = link.reaches.count(target) != 0;
    if (holder_sees && !sees) continue;
    holder = id;
    holder_sees = sees;
  }
  if (!std::exchange(links_.at(target).mail_noted, true)) {
    Trace(absl::StrCat("mailbox_push target=", ToInt(target),
                       " holder=", ToInt(holder == kNoNode ? options_.id : holder)));
  }
  if (holder == kNoNode) return mailbox_.Put(std::move(message), now_.monotonic);
  peer::v1::Envelope envelope;
  *envelope.mutable_mailbox_push()->mutable_inner() = std::move(message);
  Send(holder, std::move(envelope));
}

void Links::OnMailboxPush(NodeId from, peer::v1::MailboxPush& push) {
  peer::v1::Envelope& message = *push.mutable_inner();
  const bool own = NodeId{message.source()} == from && NodeId{message.target()} != from;
  if (own && links_.count(NodeId{message.target()}) != 0 && Mailbox::Takes(message)) {
    mailbox_.Put(std::move(message), now_.monotonic);
  }
}

void Links::DeliverMail() {
  for (const NodeId target : mailbox_.Targets(now_.monotonic)) {
    if (!Reachable(target) || !monitor_.LinkUp(target, now_.monotonic)) continue;
    std::vector<peer::v1::Envelope> messages = mailbox_.Take(target, now_.monotonic);
    Trace(absl::StrCat("mailbox_deliver target=", ToInt(target), " messages=", messages.size()));
    for (peer::v1::Envelope& message : messages) {
      peer::v1::Envelope envelope;
      *envelope.mutable_mailbox_deliver()->mutable_inner() = std::move(message);
      Send(target, std::move(envelope));
    }
  }
}

// Old mail does not show that its source is alive, or which disk it has now.
void Links::OnMailboxDeliver(peer::v1::MailboxDeliver& deliver) {
  peer::v1::Envelope& message = *deliver.mutable_inner();
  const NodeId source{message.source()};
  if (links_.count(source) == 0 || NodeId{message.target()} != options_.id || !Mailbox::Takes(message)) return;
  if (links_.at(source).IsRefused()) return;
  step_.lamport.Observe(message.lamport());
  if (message.has_leader_announce() && monitor_.Suspected(source, now_.monotonic)) return;
  observer_.Receive(source, message, Came::kByRelay);
}

}  // namespace fila::replica
