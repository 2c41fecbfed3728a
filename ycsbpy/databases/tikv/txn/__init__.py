"""A client of TiKV's transactions in pure Python, on grpcio."""
