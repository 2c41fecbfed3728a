//go:build extra
// +build extra

package tiny

import "example.test/fork/pkg/ycsb"

func init() { ycsb.RegisterDBCreator("tagged", openFull) }
