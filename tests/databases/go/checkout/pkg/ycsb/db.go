// Package ycsb has what ycsbpy needs of go-ycsb's package. As in one fork, DB has no Scan.
package ycsb

import (
	"context"

	"github.com/magiconair/properties"
)

type Row = map[string][]byte

type DB interface {
	InitThread(context.Context, int, int) context.Context
	Read(context.Context, string, string, []string) (Row, error)
	Insert(context.Context, string, string, Row) error
	Update(context.Context, string, string, Row) error
	Delete(context.Context, string, string) error
	CleanupThread(context.Context)
	Close() error
}

type Creator func(map[string]string) (DB, error)

func (create Creator) Create(given *properties.Properties) (DB, error) { return create(given.Values) }

var creators = map[string]Creator{}

func RegisterDBCreator(name string, creator Creator) { creators[name] = creator }

func GetDBCreator(name string) Creator { return creators[name] }
