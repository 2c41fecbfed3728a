// Package properties stands in for go-ycsb's library, so that the tests download nothing.
package properties

type Properties struct {
	DisableExpansion bool
	Values           map[string]string
}

func NewProperties() *Properties { return &Properties{Values: map[string]string{}} }

func (p *Properties) Set(name, value string) { p.Values[name] = value }
