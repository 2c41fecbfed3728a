"""The clients of PD and of the stores in Python, on grpcio, and the encoding of keys and errors."""
