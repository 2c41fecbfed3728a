// ycsbpy adds this file to the package cmd/go-ycsb of a checkout, and builds that package as a library.
//
// Each client is a goroutine, which gets calls in two ways: it fetches them from the native engine
// (ext/go/goroutine_loop.hpp), or Python sends them as lines of JSON (binding.py). Both interfaces are private.
//
// Forks declare versions of Go as old as 1.13, so this file uses no later feature of the language. Its names begin
// with "ycsbpy", because they share a package with the checkout's; checkout.py renames its imports likewise.

package main

/*
#include <stddef.h>
#include <stdint.h>

typedef struct {
	const char* (*exchange)(uintptr_t client, const void* reply, size_t size);
	uintptr_t client;
	uint64_t goroutine;
} ycsbpy_wakeup;

static inline const char* ycsbpy_exchange(ycsbpy_wakeup wakeup, const char* reply, size_t size) {
	return wakeup.exchange(wakeup.client, reply, size);
}

// Go takes os.Args from here, before any init function runs. As with go-ycsb's command, the first argument must not be
// a flag, so that a binding's flag.Parse stops there instead of refusing the flags of Python.
__attribute__((constructor(101))) static void ycsbpy_hide_flags(int argc, char** argv) {
	if (argc > 1) {
		argv[1] = (char*)"ycsbpy";
	}
}
*/
import "C"

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	_ "net/http/pprof"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/magiconair/properties"
	ycsb "github.com/pingcap/go-ycsb/pkg/ycsb"
)

type ycsbpyRow = map[string][]byte

// Forks add methods to go-ycsb's interfaces or remove some, so the optional ones are declared here.
type (
	ycsbpyScanner interface {
		Scan(context.Context, string, string, int, []string) ([]ycsbpyRow, error)
	}
	ycsbpyBatcher interface {
		BatchRead(context.Context, string, []string, []string) ([]ycsbpyRow, error)
		BatchInsert(context.Context, string, []string, []ycsbpyRow) error
		BatchUpdate(context.Context, string, []string, []ycsbpyRow) error
		BatchDelete(context.Context, string, []string) error
	}
	ycsbpyAnalyzer interface {
		Analyze(context.Context, string) error
	}
)

// A binding may record latencies of its own with go-ycsb's package measurement. checkout.py connects it, if it exists.
var (
	ycsbpyInitMeasure       = func(*properties.Properties) {}
	ycsbpyPrintMeasurements = func() {}
)

func ycsbpyTryToPrintMeasurements() {
	defer func() { recover() }() // a fork may not expect that nothing was measured
	ycsbpyPrintMeasurements()
}

// ---- calling the binding

type ycsbpySettings struct {
	Name          string
	Properties    map[string]string
	Table         string
	Fields        []string // what a read of all fields asks for
	Clients       int
	Letters       []byte // if not empty, each byte of a value is replaced by the letter at its index
	ValuesHaveKey bool   // whether each value begins with its record's key, as under dataintegrity
}

type ycsbpyBinding struct {
	ycsbpySettings
	db      ycsb.DB
	ctx     context.Context
	cancel  context.CancelFunc
	clients []*ycsbpyClient
	groups  ycsbpyErrorGroups
	socket  *os.File
	fatal   atomic.Value // the message of log.Fatal
}

type ycsbpyCall struct {
	Method  string
	IsBatch bool
	Keys    []string `json:"-"`
	Values  []ycsbpyRow
	Fields  []string
	Count   int

	countsOnly bool // whether it only matters which rows exist
}

type ycsbpyResult struct {
	Rows    []ycsbpyRow // of a read, one for each key, which is nil without a record
	Code    string      // empty after a success
	Message string
	took    time.Duration
}

type ycsbpyClient struct {
	*ycsbpyBinding
	tasks     chan func()
	threadCtx context.Context
	allFields []string // a copy for each client, because bindings sort it
	rows      []ycsbpyRow
	names     map[string]string
	keys      []string
	values    []ycsbpyRow
	reply     []byte
}

var ycsbpyEpoch = time.Now()

// guarded times a call into the binding, and turns its error or its panic into the result.
func (b *ycsbpyBinding) guarded(method string, result *ycsbpyResult, call func() error) {
	began := time.Since(ycsbpyEpoch)
	defer func() {
		if cause := recover(); cause != nil {
			result.took = time.Since(ycsbpyEpoch) - began
			result.Code, result.Message = "panic", fmt.Sprintf("panic in %s: %v", method, cause)
			b.groups.firstPanic.Do(func() { fmt.Fprintf(os.Stderr, "%s\n%s", result.Message, debug.Stack()) })
		}
	}()
	err := call()
	result.took = time.Since(ycsbpyEpoch) - began
	if err != nil {
		result.Message = err.Error()
		result.Code = b.groups.code(result.Message)
	}
}

// ycsbpyLogWriter turns log.Fatal into a panic, after which the operations so far can still be reported.
// It tells Python first, because the binding may recover.
type ycsbpyLogWriter struct {
	io.Writer
	binding *ycsbpyBinding
}

func (w ycsbpyLogWriter) Write(line []byte) (int, error) {
	var callers [4]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for frame, _ := frames.Next(); frame.PC != 0; frame, _ = frames.Next() {
		if strings.HasPrefix(frame.Function, "log.Fatal") {
			message := "log.Fatal: " + strings.TrimSpace(string(line))
			w.Writer.Write(line)
			w.binding.respond(ycsbpyResponse{ID: ycsbpyFatalID, ycsbpyResult: ycsbpyResult{Message: message}})
			w.binding.fatal.Store(message)
			panic(message)
		}
	}
	return w.Writer.Write(line)
}

func (c *ycsbpyClient) perform(call *ycsbpyCall) (result ycsbpyResult) {
	if len(call.Fields) == 0 {
		call.Fields = c.allFields
	}
	c.rows = c.rows[:0]
	c.guarded(call.Method, &result, func() error { return c.dispatch(call) })
	if message, hasFailed := c.fatal.Load().(string); hasFailed && result.Code == "" {
		result.Code, result.Message = "panic", message // under go-ycsb, this call would never have returned
	}
	for i, row := range c.rows {
		if ycsbpyIsEmpty(row) {
			c.rows[i] = nil
		} else if c.ValuesHaveKey && row[call.Fields[0]] == nil {
			c.rows[i] = ycsbpyWithLowerCaseNames(row) // as go-ycsb verifies them
		}
	}
	result.Rows = c.rows
	if call.IsBatch && call.Method == "Read" && result.Code == "" {
		result.Rows = c.assignRowsToKeys(call.Keys, c.rows)
	}
	return result
}

func (c *ycsbpyClient) dispatch(call *ycsbpyCall) error {
	if call.IsBatch {
		if batcher, ok := c.db.(ycsbpyBatcher); ok {
			return c.callBatch(batcher, call)
		}
	}
	for i := range call.Keys {
		if err := c.callSingle(call, i); err != nil {
			return err
		}
	}
	return nil
}

func (c *ycsbpyClient) callSingle(call *ycsbpyCall, i int) error {
	switch call.Method {
	case "Read":
		row, err := c.db.Read(c.threadCtx, c.Table, call.Keys[i], call.Fields)
		if i < len(call.Keys)-1 {
			row = call.keep(row)
		}
		c.rows = append(c.rows, row)
		return err
	case "Insert":
		return c.db.Insert(c.threadCtx, c.Table, call.Keys[i], call.Values[i])
	case "Update":
		return c.db.Update(c.threadCtx, c.Table, call.Keys[i], call.Values[i])
	case "Delete":
		return c.db.Delete(c.threadCtx, c.Table, call.Keys[i])
	}
	scanner, ok := c.db.(ycsbpyScanner)
	if !ok {
		return errors.New("the binding has no Scan")
	}
	rows, err := scanner.Scan(c.threadCtx, c.Table, call.Keys[i], call.Count, call.Fields)
	c.rows = append(c.rows, rows...)
	return err
}

var ycsbpyAnyRow = ycsbpyRow{"": {0}}

// keep returns what is needed of a row, in memory that the binding cannot reuse for its next Read.
func (call *ycsbpyCall) keep(row ycsbpyRow) ycsbpyRow {
	if ycsbpyIsEmpty(row) {
		return nil
	}
	if call.countsOnly {
		return ycsbpyAnyRow
	}
	kept := make(ycsbpyRow, len(row))
	for name, value := range row {
		kept[name] = append([]byte{}, value...)
	}
	return kept
}

func (c *ycsbpyClient) callBatch(batcher ycsbpyBatcher, call *ycsbpyCall) error {
	switch call.Method {
	case "Insert":
		return batcher.BatchInsert(c.threadCtx, c.Table, call.Keys, call.Values)
	case "Update":
		return batcher.BatchUpdate(c.threadCtx, c.Table, call.Keys, call.Values)
	case "Delete":
		return batcher.BatchDelete(c.threadCtx, c.Table, call.Keys)
	}
	keys := append([]string(nil), call.Keys...) // the binding may sort them
	rows, err := batcher.BatchRead(c.threadCtx, c.Table, keys, call.Fields)
	c.rows = append(c.rows, rows...)
	return err
}

func (b *ycsbpyBinding) toLetters(value []byte) {
	if letters := b.Letters; len(letters) == 256 {
		for i, each := range value {
			value[i] = letters[each]
		}
	}
}

func ycsbpyIsEmpty(row ycsbpyRow) bool {
	for _, value := range row {
		if len(value) != 0 {
			return false
		}
	}
	return true
}

func ycsbpyWithLowerCaseNames(row ycsbpyRow) ycsbpyRow {
	renamed := make(ycsbpyRow, len(row))
	for name, value := range row {
		renamed[strings.ToLower(name)] = value
	}
	return renamed
}

// assignRowsToKeys returns one row for each key of a batch. BatchRead returns no keys, and SQL bindings return their
// rows in any order, once for a repeated key. Unless the values name their keys, only the number of rows is certain.
func (b *ycsbpyBinding) assignRowsToKeys(keys []string, rows []ycsbpyRow) []ycsbpyRow {
	if len(rows) == len(keys) && !b.ValuesHaveKey {
		return rows
	}
	assigned := make([]ycsbpyRow, len(keys))
	byKey := make(map[string]ycsbpyRow, len(keys))
	for i, key := range keys {
		for j := 0; j < len(rows) && byKey[key] == nil; j++ {
			if rows[j] != nil && (!b.ValuesHaveKey || ycsbpyNamesKey(rows[j], key)) {
				byKey[key] = rows[j]
				rows[j] = rows[0]
				rows = rows[1:]
			}
		}
		assigned[i] = byKey[key]
	}
	return assigned
}

func ycsbpyNamesKey(row ycsbpyRow, key string) bool {
	for _, value := range row {
		if len(value) > len(key) {
			value = value[:len(key)+1]
		}
		if len(value) != 0 && strings.HasPrefix(key+":", string(value)) {
			return true
		}
	}
	return false
}

// ycsbpyErrorGroups sorts error messages into a bounded number of groups, by their first plain words.
type ycsbpyErrorGroups struct {
	mutex      sync.Mutex
	known      map[string]bool
	firstPanic sync.Once
}

const (
	ycsbpyMaxErrorGroups = 16
	ycsbpyWordsPerGroup  = 5
)

func (g *ycsbpyErrorGroups) code(message string) string {
	isNoLetter := func(r rune) bool { return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') }
	words := []string{"go"}
	for _, word := range strings.Fields(message) {
		word = strings.TrimRight(word, ":;,.")
		if word != "" && len(words) <= ycsbpyWordsPerGroup && strings.IndexFunc(word, isNoLetter) < 0 {
			words = append(words, word)
		}
	}
	code := strings.Join(words, " ")
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if len(words) == 1 || (!g.known[code] && len(g.known) == ycsbpyMaxErrorGroups) {
		return "go other error"
	}
	g.known[code] = true
	return code
}

// ---- calls from the native engine; ext/go/call_codec.hpp has their format

var ycsbpyMethodOfVerb = [...]string{"Read", "Scan", "Insert", "Update", "Delete"}

func (b *ycsbpyBinding) forwardWakeups(pipe io.Reader) {
	for reader := bufio.NewReader(pipe); ; {
		var wakeup C.ycsbpy_wakeup
		if _, err := io.ReadFull(reader, (*[C.sizeof_ycsbpy_wakeup]byte)(unsafe.Pointer(&wakeup))[:]); err != nil {
			return
		}
		client := b.clients[wakeup.goroutine]
		client.tasks <- func() { client.serveEngine(wakeup) }
	}
}

// serveEngine performs the engine's calls until none is due.
func (c *ycsbpyClient) serveEngine(wakeup C.ycsbpy_wakeup) {
	next := C.ycsbpy_exchange(wakeup, nil, 0)
	for next != nil {
		size := 8 + *(*int)(unsafe.Pointer(next))
		call, isVerified := c.decodeCall((*[1 << 40]byte)(unsafe.Pointer(next))[8:size:size])
		c.encodeReply(&call, c.perform(&call), isVerified)
		next = C.ycsbpy_exchange(wakeup, (*C.char)(unsafe.Pointer(&c.reply[0])), C.size_t(len(c.reply)))
	}
}

type ycsbpyReader []byte

func (r *ycsbpyReader) number() int {
	number := binary.LittleEndian.Uint64(*r)
	*r = (*r)[8:]
	return int(number)
}

func (r *ycsbpyReader) text() []byte {
	size := r.number()
	text := (*r)[:size:size]
	*r = (*r)[size:]
	return text
}

// decodeCall copies all that the binding gets, because it may keep keys and values.
func (c *ycsbpyClient) decodeCall(in ycsbpyReader) (call ycsbpyCall, isVerified bool) {
	call.Method = ycsbpyMethodOfVerb[in.number()]
	call.IsBatch = in.number() != 0
	isVerified = in.number() != 0
	call.countsOnly = !isVerified && !c.ValuesHaveKey
	call.Count = in.number()
	for left := in.number(); left > 0; left-- {
		call.Fields = append(call.Fields, c.fieldName(in.text()))
	}
	if !call.IsBatch {
		call.Keys, call.Values = c.keys[:0], c.values[:0]
	}
	for left := in.number(); left > 0; left-- {
		call.Keys = append(call.Keys, string(in.text()))
		if count := in.number(); count != 0 {
			call.Values = append(call.Values, c.decodeRow(&in, count))
		}
	}
	return call, isVerified
}

func (c *ycsbpyClient) decodeRow(in *ycsbpyReader, count int) ycsbpyRow {
	row := make(ycsbpyRow, count)
	for ; count > 0; count-- {
		name := c.fieldName(in.text())
		value := append([]byte{}, in.text()...)
		c.toLetters(value)
		row[name] = value
	}
	return row
}

// fieldName returns a name as a string, which is allocated only once.
func (c *ycsbpyClient) fieldName(text []byte) string {
	name, isKnown := c.names[string(text)]
	if !isKnown {
		name = string(text)
		c.names[name] = name
	}
	return name
}

func (c *ycsbpyClient) encodeReply(call *ycsbpyCall, result ycsbpyResult, isVerified bool) {
	c.reply = c.reply[:0]
	c.appendNumber(int(result.took))
	c.appendText(result.Code)
	c.appendText(result.Message)
	if call.Method == "Scan" { // many bindings pad its result with empty rows
		found := 0
		for _, row := range result.Rows {
			if len(row) != 0 {
				found++
			}
		}
		c.appendNumber(found)
		return
	}
	for _, row := range result.Rows {
		c.appendNumber(len(row))
		if len(row) == 0 {
			continue
		}
		size := 0
		for _, value := range row {
			size += len(value)
		}
		c.appendNumber(size)
		if isVerified {
			for name, value := range row {
				c.appendText(name)
				c.appendText(string(value))
			}
		}
	}
}

func (c *ycsbpyClient) appendNumber(number int) {
	c.reply = append(c.reply, 0, 0, 0, 0, 0, 0, 0, 0)
	binary.LittleEndian.PutUint64(c.reply[len(c.reply)-8:], uint64(number))
}

func (c *ycsbpyClient) appendText(text string) {
	c.appendNumber(len(text))
	c.reply = append(c.reply, text...)
}

// ---- requests from Python

type ycsbpyRequest struct {
	ycsbpyCall
	ID       int
	Client   *int // nil if the request is for the whole binding
	RawKeys  [][]byte
	Settings ycsbpySettings
	Address  string // of the profiler
	File     string // for the stacks
}

const ycsbpyFatalID = -1 // of the response that no request has asked for

type ycsbpyResponse struct {
	ycsbpyResult
	ID      int
	CanScan bool
}

// ycsbpyStart serves the requests on a socket, and the wake-ups on a pipe. Both must be non-blocking.
//
//export ycsbpyStart
func ycsbpyStart(socketFd C.int, pipeFd C.int) {
	binding := &ycsbpyBinding{groups: ycsbpyErrorGroups{known: map[string]bool{}}}
	binding.socket = os.NewFile(uintptr(socketFd), "requests")
	binding.ctx, binding.cancel = context.WithCancel(context.Background())
	if log.Writer() != io.Discard { // for which log skips its work
		log.SetOutput(ycsbpyLogWriter{log.Writer(), binding})
	}
	go binding.forwardWakeups(os.NewFile(uintptr(pipeFd), "wake-ups"))
	go binding.serveRequests()
}

func (b *ycsbpyBinding) serveRequests() {
	for decoder := json.NewDecoder(b.socket); ; {
		var request ycsbpyRequest
		if decoder.Decode(&request) != nil {
			return
		}
		task := func() {
			response := ycsbpyResponse{ID: request.ID}
			b.handle(&request, &response)
			b.respond(response)
		}
		if request.Method == "Stacks" { // before later requests change them
			task()
		} else if request.Client == nil {
			go task()
		} else {
			b.clients[*request.Client].tasks <- task
		}
	}
}

func (b *ycsbpyBinding) respond(response ycsbpyResponse) {
	json.NewEncoder(b.socket).Encode(response) // one Write, so that responses do not mix
}

func (b *ycsbpyBinding) handle(request *ycsbpyRequest, response *ycsbpyResponse) {
	if request.RawKeys == nil {
		b.guarded(request.Method, &response.ycsbpyResult, func() error { return b.manage(request, response) })
		return
	}
	for _, key := range request.RawKeys {
		request.Keys = append(request.Keys, string(key))
	}
	for _, row := range request.Values {
		for _, value := range row {
			b.toLetters(value)
		}
	}
	response.ycsbpyResult = b.clients[*request.Client].perform(&request.ycsbpyCall)
}

func (b *ycsbpyBinding) manage(request *ycsbpyRequest, response *ycsbpyResponse) error {
	switch request.Method {
	case "Create":
		return b.create(request.Settings, response)
	case "InitThread":
		b.clients[*request.Client].threadCtx = b.db.InitThread(b.ctx, *request.Client, b.Clients)
	case "CleanupThread":
		b.db.CleanupThread(b.clients[*request.Client].threadCtx)
	case "Analyze":
		if analyzer, ok := b.db.(ycsbpyAnalyzer); ok {
			return analyzer.Analyze(b.ctx, b.Table)
		}
	case "Cancel":
		b.cancel()
	case "Close":
		b.cancel()
		defer ycsbpyTryToPrintMeasurements()
		return b.db.Close()
	case "Profiler":
		listener, err := net.Listen("tcp", request.Address)
		if err == nil {
			response.Message = listener.Addr().String()
			go http.Serve(listener, nil)
		}
		return err
	case "Stacks":
		return ycsbpyAppendStacks(request.File)
	}
	return nil
}

func ycsbpyAppendStacks(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0600)
	if err != nil {
		return err
	}
	defer file.Close()
	return pprof.Lookup("goroutine").WriteTo(file, 2)
}

func (b *ycsbpyBinding) create(settings ycsbpySettings, response *ycsbpyResponse) (err error) {
	b.ycsbpySettings = settings
	creator := ycsb.GetDBCreator(b.Name)
	if creator == nil {
		response.Code = "not_registered"
		return nil
	}
	given := properties.NewProperties()
	given.DisableExpansion = true // ycsbpy has replaced each ${name}
	for name, value := range b.Properties {
		given.Set(name, value)
	}
	ycsbpyInitMeasure(properties.NewProperties()) // ycsbpy's outputs and warm-up are not those of the binding
	if b.db, err = creator.Create(given); err != nil {
		return err
	}
	_, response.CanScan = b.db.(ycsbpyScanner)
	for len(b.clients) < b.Clients {
		b.clients = append(b.clients, b.startClient())
	}
	return nil
}

func (b *ycsbpyBinding) startClient() *ycsbpyClient {
	client := &ycsbpyClient{
		ycsbpyBinding: b,
		tasks:         make(chan func(), 4), // with room to spare, so that a call that hangs blocks no sender
		allFields:     append([]string(nil), b.Fields...),
		names:         map[string]string{},
		keys:          make([]string, 1),
		values:        make([]ycsbpyRow, 1),
	}
	go func() {
		for task := range client.tasks {
			task()
		}
	}()
	return client
}
