// The range of GroupSettings.weight in fila/v1/admin.proto.
#ifndef FILA_COMMON_PROTO_GROUP_WEIGHT_H_
#define FILA_COMMON_PROTO_GROUP_WEIGHT_H_

#include <cstdint>

namespace fila {

inline constexpr uint32_t kGroupWeightMax = 100;

}  // namespace fila

#endif  // FILA_COMMON_PROTO_GROUP_WEIGHT_H_
