/** The parts of a GetClusterStatusResponse that matter here. */
export interface NodeStatus {
    cluster_id: string;
    node_id: number;
    leader_id: number;
    members: {
        node_id: number;
        http_url?: string;
        reachable?: boolean;
    }[];
    configuration_index?: string;
    set_aside?: boolean;
    restored?: boolean;
}
/** The index of the last change to the voters. */
export declare const indexOf: (status: NodeStatus) => bigint;
export declare const knowsLeaderOfSeveral: (status: NodeStatus) => boolean;
/** How long a new client waits for the other given addresses. */
export declare function waitAfter(status: NodeStatus): number;
/** Whether a client gives the cluster that it knows some time before it follows `rival`. */
export declare const isWaryOf: (rival: NodeStatus, known: NodeStatus, given: number) => boolean;
/** Whether that cluster must then have a leader to keep the client. */
export declare const needsLeaderAgainst: (rival: NodeStatus, known: NodeStatus) => boolean;
/** Above 0 if a client should believe `one`, below 0 for `other`, and 0 if nothing decides. */
export declare function compare(one: NodeStatus, other: NodeStatus): number;
/** How good a node is for calls to the cluster that `known` describes; 0 if it must get none. */
export declare function worthOf(status: NodeStatus, known: NodeStatus): number;
