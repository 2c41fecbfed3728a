package main

import (
	_ "example.test/fork/db/tiny"
	_ "example.test/fork/pkg/ycsb"
)

func main() { panic("ycsbpy must not run main") }
