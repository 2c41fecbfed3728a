// Package measurement stands in for go-ycsb's, which also panics unless it is initialised.
package measurement

import (
	"fmt"

	"github.com/magiconair/properties"
)

var counts map[string]int

func InitMeasure(p *properties.Properties) {
	counts = map[string]int{}
}

func Measure(name string) { counts[name]++ }

func Summary() {
	for name, count := range counts {
		fmt.Println("measured", name, count)
	}
}
