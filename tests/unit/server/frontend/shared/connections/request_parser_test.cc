#include "server/frontend/shared/connections/request_parser.h"

#include <grpcpp/support/byte_buffer.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::connections {
namespace {

using Why = Unparsed::Why;

// In pieces that end anywhere, as they come from the network.
std::optional<Unparsed> ParsePieces(const std::string& wire, google::protobuf::Message* request) {
  constexpr size_t kPieceBytes = 1021;
  std::vector<grpc::Slice> pieces;
  for (size_t at = 0; at <= wire.size(); at += kPieceBytes) pieces.emplace_back(wire.substr(at, kPieceBytes));
  grpc::ByteBuffer bytes(pieces.data(), pieces.size());
  std::optional<Unparsed> problem = ParseRequest(&bytes, request);
  EXPECT_FALSE(bytes.Valid()) << "the bytes are freed";
  return problem;
}

template <typename Request>
Unparsed ProblemOfWire(const std::string& wire) {
  Request request;
  const std::optional<Unparsed> problem = ParsePieces(wire, &request);
  EXPECT_TRUE(problem.has_value());
  EXPECT_EQ(request.SpaceUsedLong(), Request().SpaceUsedLong()) << "nothing was parsed";
  return problem.value_or(Unparsed());
}

std::string RepeatedWire(const std::string& wire, size_t times) {
  std::string all;
  for (size_t i = 0; i < times; ++i) all += wire;
  return all;
}

// Sets every field that is no list, so that the test follows the protos.
void SetAllFields(google::protobuf::Message* message) {
  using Field = google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& fields = *message->GetReflection();
  for (int i = 0; i < message->GetDescriptor()->field_count(); ++i) {
    const Field* field = message->GetDescriptor()->field(i);
    if (field->is_repeated()) continue;
    if (field->cpp_type() == Field::CPPTYPE_STRING) fields.SetString(message, field, "x");
    if (field->cpp_type() == Field::CPPTYPE_BOOL) fields.SetBool(message, field, true);
    if (field->cpp_type() == Field::CPPTYPE_INT32) fields.SetInt32(message, field, 1);
    if (field->cpp_type() == Field::CPPTYPE_INT64) fields.SetInt64(message, field, -1);
    if (field->cpp_type() == Field::CPPTYPE_UINT32) fields.SetUInt32(message, field, 1);
    if (field->cpp_type() == Field::CPPTYPE_MESSAGE) SetAllFields(fields.MutableMessage(message, field));
  }
}

v1::CompleteAndEnqueueRequest FullCompletion(int tasks, size_t headers) {
  v1::EnqueueRequest next;
  SetAllFields(&next);
  for (size_t i = 0; i < headers; ++i) (*next.mutable_task()->mutable_headers())[absl::StrCat("h", i)] = "v";
  v1::CompleteAndEnqueueRequest request;
  SetAllFields(&request);
  for (int i = 0; i < tasks; ++i) *request.add_follow_ups() = next;
  return request;
}

TEST(RequestParser, TakesTheMostThatACallAllows) {
  const v1::CompleteAndEnqueueRequest sent = FullCompletion(api::kFollowUpsMax, api::kHeadersMax);
  v1::CompleteAndEnqueueRequest parsed;
  EXPECT_FALSE(ParsePieces(sent.SerializeAsString(), &parsed).has_value());
  EXPECT_TRUE(google::protobuf::util::MessageDifferencer::Equals(parsed, sent));
}

TEST(RequestParser, NamesTheListThatIsTooLong) {
  v1::EnqueueBatchRequest batch;
  batch.add_tasks()->set_payload("x");
  const std::string one = batch.SerializeAsString();
  EXPECT_FALSE(ParsePieces(RepeatedWire(one, kListItemsMax), &batch).has_value());
  EXPECT_EQ(batch.tasks_size(), static_cast<int>(kListItemsMax));
  const Unparsed problem = ProblemOfWire<v1::EnqueueBatchRequest>(RepeatedWire(one, kListItemsMax + 1));
  EXPECT_EQ(problem.why, Why::kTooManyItems);
  EXPECT_EQ(problem.list, "tasks");
}

TEST(RequestParser, AddsUpAListThatComesInParts) {
  v1::ConsumeRequest part;
  part.mutable_ack()->add_leases();
  EXPECT_EQ(ProblemOfWire<v1::ConsumeRequest>(RepeatedWire(part.SerializeAsString(), kListItemsMax + 1)).list,
            "leases");
}

TEST(RequestParser, CountsTheNumbersOfAPackedList) {
  v1::ListTasksRequest request;
  request.mutable_filter()->mutable_states()->Resize(3 * kListItemsMax, 1);
  EXPECT_EQ(ProblemOfWire<v1::ListTasksRequest>(request.SerializeAsString()).list, "states");
}

TEST(RequestParser, CountsHeadersAndUnknownFields) {
  const std::string headers = FullCompletion(1, kRequestValuesMax / 3).SerializeAsString();
  EXPECT_EQ(ProblemOfWire<v1::CompleteAndEnqueueRequest>(headers).why, Why::kTooManyValues);
  // Field 127 as a number and as a string, and the string `queue` as a number.
  for (const std::string& field :
       {std::string("\xf8\x07\x01"), std::string("\xfa\x07\x01x"), std::string("\x08\x01")}) {
    EXPECT_EQ(ProblemOfWire<v1::EnqueueRequest>(RepeatedWire(field, kRequestValuesMax + 1)).why, Why::kTooManyValues);
  }
}

TEST(RequestParser, ATaskCannotReachBeyondItsRequest) {
  const std::string wire = "\x12\xff\xff\xff\x7f" + RepeatedWire("\xf8\x07\x01", kListItemsMax);
  EXPECT_EQ(ProblemOfWire<v1::EnqueueRequest>(wire).why, Why::kMalformed);
}

TEST(RequestParser, TakesUnknownFieldsOfEveryType) {
  // Field 127 as a number, a string, and with 8 and 4 bytes, as a newer client may send them.
  const std::string unknown =
      "\xf8\x07\x01\xfa\x07\x01x\xf9\x07"
      "12345678\xfd\x07"
      "1234";
  v1::EnqueueRequest request;
  EXPECT_FALSE(ParsePieces(RepeatedWire(unknown, kListItemsMax) + "\x0a\x04mail", &request).has_value());
  EXPECT_EQ(request.queue(), "mail");
}

}  // namespace
}  // namespace fila::connections
