"""Records every read and write of a run with its result, and checks the history for linearizability."""
