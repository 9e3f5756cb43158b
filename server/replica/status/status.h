// What a node shows people of itself and of the others. Pure.
#ifndef FILA_SERVER_REPLICA_STATUS_STATUS_H_
#define FILA_SERVER_REPLICA_STATUS_STATUS_H_

#include "fila/v1/cluster.pb.h"
#include "server/replica/status/status_view.h"

namespace fila::replica {

v1::GetClusterStatusResponse DescribeCluster(const StatusView& view);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATUS_STATUS_H_
