/** The shell around a node, or Docker's client. It ends when the node has. */
export declare class Throwaway {
    private readonly folder;
    runs: boolean;
    grpc: string;
    http: string;
    private log;
    private readonly child;
    private readonly ended;
    private constructor();
    /** Chooses between filad and Docker. The node may not answer yet. */
    static start(filad: string | undefined, image: string | undefined, flags: string[]): Promise<Throwaway>;
    private static here;
    /** The node begins only when its ports are known, so that it can advertise them. */
    private static inDocker;
    /** The first value that is not empty. Undefined if the process ends before that, or the time is over. */
    until<Value>(look: () => Promise<Value>): Promise<Value | undefined>;
    /** Returns the last lines of the log, when the node and its data are gone. */
    end(): Promise<string>;
}
