// Package tiny has bindings that keep their records in the file tiny.file, and note there what they were given.
//
// tiny.fault names a misbehaviour, which begins at call number tiny.after of the method tiny.in.
package tiny

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"example.test/fork/pkg/measurement"
	"example.test/fork/pkg/ycsb"
)

var version = "first"

type clientKey struct{}

type store struct {
	Version    string
	Openings   int
	Properties map[string]string
	Calls      map[string]int
	ReadFields []string
	Records    map[string]map[string]string

	mutex   sync.Mutex
	clients []sync.Mutex
	reused  ycsb.Row
}

func open(given map[string]string) (*store, error) {
	s := &store{Records: map[string]map[string]string{}}
	if saved, err := os.ReadFile(given["tiny.file"]); err == nil && given["dropdata"] != "true" {
		json.Unmarshal(saved, s)
	}
	clients, _ := strconv.Atoi(given["threadcount"])
	s.Version, s.Properties, s.Calls, s.clients = version, given, map[string]int{}, make([]sync.Mutex, clients)
	s.Openings++
	fmt.Println("tiny is opened with", given["tiny.password"])
	return s, s.note("Create")
}

// note counts a call, and misbehaves if it is time to.
func (s *store) note(method string) error {
	s.mutex.Lock()
	s.Calls[method]++
	number := s.Calls[method]
	s.mutex.Unlock()
	after, _ := strconv.Atoi(s.Properties["tiny.after"])
	if method != s.Properties["tiny.in"] || number <= after {
		return nil
	}
	switch s.Properties["tiny.fault"] {
	case "panic":
		panic("planted fault")
	case "crash":
		go panic("planted fault")
		select {}
	case "fatal":
		log.Fatalf("planted fault")
	case "recovered fatal":
		recoverFromFatal()
	case "background fatal":
		done := make(chan bool)
		go func() { recoverFromFatal(); close(done) }()
		<-done
	case "measure":
		measurement.Measure(method)
	case "child":
		child := exec.Command("sleep", "600")
		child.Start()
		child.Process.Signal(os.Interrupt)
		defer time.AfterFunc(20*time.Second, func() { child.Process.Kill() }).Stop()
		child.Wait()
		return errors.New(child.ProcessState.String())
	case "wait":
		fmt.Println("tiny waits")
		for _, err := os.Stat("go on"); err != nil; _, err = os.Stat("go on") {
			time.Sleep(10 * time.Millisecond)
		}
	case "exit":
		log.Print("planted fault")
		os.Exit(0)
	case "hang":
		if number == after+1 {
			fmt.Println("tiny hangs")
			select {}
		}
	case "slow":
		time.Sleep(20 * time.Millisecond)
	case "conflict":
		return errors.New("Transaction Conflict. Please retry")
	case "error":
		return fmt.Errorf("planted fault %s with %s", strings.Repeat("x", number%50), s.Properties["tiny.password"])
	}
	return nil
}

func recoverFromFatal() {
	defer func() { recover() }()
	log.Fatal("planted fault")
}

// do runs an operation, and checks that each context of InitThread has one call at a time.
func (s *store) do(ctx context.Context, method string, work func()) error {
	client := ctx.Value(clientKey{}).(*sync.Mutex)
	if !client.TryLock() {
		panic("two calls share a context")
	}
	defer client.Unlock()
	if err := s.note(method); err != nil {
		return err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	work()
	return nil
}

func (s *store) get(key string, fields []string) ycsb.Row {
	s.ReadFields = fields
	row := ycsb.Row{}
	if s.Properties["tiny.reuse"] != "" { // the map and its values
		if s.reused == nil {
			s.reused = row
		}
		row = s.reused
	}
	for _, name := range fields {
		if value, ok := s.Records[key][name]; ok {
			row[name] = append(row[name][:0], value...)
		} else {
			delete(row, name)
		}
	}
	return row
}

func (s *store) put(key string, values ycsb.Row) {
	if s.Records[key] == nil {
		s.Records[key] = map[string]string{}
	}
	for name, value := range values {
		s.Records[key][name] = string(value)
	}
}

func (s *store) InitThread(ctx context.Context, client int, _ int) context.Context {
	s.note("InitThread")
	return context.WithValue(ctx, clientKey{}, &s.clients[client])
}

func (s *store) Read(ctx context.Context, _ string, key string, fields []string) (row ycsb.Row, err error) {
	err = s.do(ctx, "Read", func() { row = s.get(key, fields) })
	if len(row) == 0 && s.Properties["tiny.miss"] == "error" {
		err = errors.New("key not found: " + key)
	}
	return row, err
}

func (s *store) Insert(ctx context.Context, _ string, key string, values ycsb.Row) error {
	return s.do(ctx, "Insert", func() { s.put(key, values) })
}

func (s *store) Update(ctx context.Context, _ string, key string, values ycsb.Row) error {
	return s.do(ctx, "Update", func() { s.put(key, values) })
}

func (s *store) Delete(ctx context.Context, _ string, key string) error {
	return s.do(ctx, "Delete", func() { delete(s.Records, key) })
}

func (s *store) CleanupThread(context.Context) { s.note("CleanupThread") }

func (s *store) Close() error {
	if err := s.note("Close"); err != nil {
		return err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	saved, _ := json.Marshal(s)
	return os.WriteFile(s.Properties["tiny.file"], saved, 0o600)
}

// fullStore adds the optional methods.
type fullStore struct{ *store }

func (s fullStore) Analyze(context.Context, string) error { return s.note("Analyze") }

// Scan returns only its first record, padded with nil.
func (s fullStore) Scan(ctx context.Context, _ string, key string, count int, fields []string) ([]ycsb.Row, error) {
	rows := make([]ycsb.Row, count)
	return rows, s.do(ctx, "Scan", func() { rows[0] = s.get(key, fields) })
}

// BatchRead responds as SQL does: with each existing record once, in another order.
func (s fullStore) BatchRead(ctx context.Context, _ string, keys, fields []string) (rows []ycsb.Row, err error) {
	sort.Strings(keys)
	err = s.do(ctx, "BatchRead", func() {
		for i, key := range keys {
			if s.Records[key] != nil && (i == 0 || key != keys[i-1]) {
				rows = append(rows, s.get(key, fields))
			}
		}
	})
	return rows, err
}

func (s fullStore) putAll(ctx context.Context, method string, keys []string, rows []ycsb.Row) error {
	return s.do(ctx, method, func() {
		for i, key := range keys {
			s.put(key, rows[i])
		}
	})
}

func (s fullStore) BatchInsert(ctx context.Context, _ string, keys []string, rows []ycsb.Row) error {
	return s.putAll(ctx, "BatchInsert", keys, rows)
}

func (s fullStore) BatchUpdate(ctx context.Context, _ string, keys []string, rows []ycsb.Row) error {
	return s.putAll(ctx, "BatchUpdate", keys, rows)
}

func (s fullStore) BatchDelete(context.Context, string, []string) error { panic("a stub") }

func openFull(given map[string]string) (ycsb.DB, error) {
	s, err := open(given)
	return fullStore{s}, err
}

func init() {
	flag.Parse()
	for os.Getenv("TINY_INIT_HANGS") != "" {
		time.Sleep(time.Second)
	}
	ycsb.RegisterDBCreator("tiny", openFull)
	ycsb.RegisterDBCreator("redis", openFull)
	ycsb.RegisterDBCreator("plain", func(given map[string]string) (ycsb.DB, error) { return open(given) })
}
