package main

import (
	_ "example.test/fork/db/tiny"
	_ "example.test/fork/pkg/ycsb"
)

// The bridge imports packages of these names.
var debug, log, json, time bool

func main() { panic("ycsbpy must not run main") }
