#include "tests/chaos/mix/coverage.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace fila::chaos {
namespace {

Coverage After(const std::string& name, const std::string& request) {
  Coverage coverage;
  const MethodDescriptor& method = FindMethod(name);
  coverage.Add(Transport::kGrpc, method, *ParseText(method.input_type(), request));
  return coverage;
}

bool Lacks(const Coverage& coverage, const std::string& part) { return std::ranges::count(coverage.Gaps(), part) == 1; }

TEST(Coverage, ANestedFieldCountsOnlyForItsMethodAndTransport) {
  const Coverage coverage = After("EnqueueBatch", "tasks {} tasks { priority: 5 group: '' }");
  EXPECT_FALSE(Lacks(coverage, "gRPC fila.v1.QueueService.EnqueueBatch.tasks.priority"));
  EXPECT_TRUE(Lacks(coverage, "gRPC fila.v1.QueueService.EnqueueBatch.tasks.group"));
  EXPECT_TRUE(Lacks(coverage, "HTTP fila.v1.QueueService.EnqueueBatch.tasks.priority"));
  EXPECT_TRUE(Lacks(coverage, "gRPC fila.v1.QueueService.Enqueue.task.priority"));
}

TEST(Coverage, MethodsWithoutFieldsAndValuesOfEnumsCount) {
  EXPECT_TRUE(Lacks(Coverage(), "gRPC fila.v1.ClusterService.CreateSnapshot"));
  EXPECT_FALSE(Lacks(After("CreateSnapshot", ""), "gRPC fila.v1.ClusterService.CreateSnapshot"));
  const Coverage coverage = After("ListQueues", "consistency: READ_CONSISTENCY_LOCAL");
  EXPECT_FALSE(Lacks(coverage, "fila.v1.READ_CONSISTENCY_LOCAL"));
  EXPECT_TRUE(Lacks(coverage, "fila.v1.READ_CONSISTENCY_LINEARIZABLE"));
}

TEST(Coverage, AnExemptionEndsWhenItsPartIsUsed) {
  const std::string stale = "no longer exempt: .OpenSet.task.task_id (the set chooses the id)";
  EXPECT_FALSE(Lacks(Coverage(), "gRPC fila.v1.SetService.OpenSet.task.task_id"));
  EXPECT_FALSE(Lacks(Coverage(), stale));
  const std::string request = "task { task_id: 'mine' }";
  Coverage coverage = After("OpenSet", request);
  const MethodDescriptor& method = FindMethod("OpenSet");
  coverage.Add(Transport::kHttp, method, *ParseText(method.input_type(), request));
  EXPECT_TRUE(Lacks(coverage, stale));
}

}  // namespace
}  // namespace fila::chaos
