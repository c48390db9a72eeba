package sim

import (
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/solovip/solovip/health/healthcheck"
)

// This file has the clients of the service in webserver.go. Each one asks the VIP again and again, with a short pause in between.

// Response is how a request ends.
type Response = response

// Dropped closes the connection without an answer.
const Dropped = dropped

const (
	// pageTakes is how long a worker needs for a page. A download delivers a part at the same interval.
	pageTakes = 500 * time.Millisecond
	// clientPatience is how long a client waits for the beginning of an answer.
	clientPatience = 8 * time.Second
	// A client's pause between two requests is between these limits.
	shortestPause = 200 * time.Millisecond
	longestPause  = time.Second
)

// Demand describes a group of clients that behave alike.
type Demand struct {
	Clients   int
	Download  time.Duration // how long each download takes; 0 for clients that ask for pages
	KeepAlive bool          // a client sends its next request on the same connection
	Static    bool          // the proxy sends the download itself, so it needs no worker and outlives the application
}

// Audience is all clients of a world. It has its own source of randomness, so that its requests do not change the delays of the network.
type Audience struct {
	Downloads int // how many of the application's downloads have completed

	world       *World
	rand        *rand.Rand
	connections healthcheck.ConnectionID
}

// SeedOf returns the seed of the story with this name.
func SeedOf(name string) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(name)) // a hash cannot fail
	return sum.Sum64()
}

// NewAudience returns an audience without clients.
func NewAudience(w *World, seed uint64) *Audience {
	return &Audience{world: w, rand: rand.New(rand.NewPCG(seed, 2))}
}

// Arrive starts a group of clients. After a call of leave they send no further request, and break their downloads off.
func (a *Audience) Arrive(d Demand) (leave func()) {
	left := new(bool)
	for range d.Clients {
		c := &client{Audience: a, Demand: d, left: left}
		c.pause()
	}
	return func() { *left = true }
}

type client struct {
	*Audience
	Demand
	left *bool

	server     *Host // nil without a connection
	connection healthcheck.ConnectionID
}

func (c *client) pause() {
	if !c.KeepAlive {
		c.disconnect()
	}
	c.world.After(shortestPause+time.Duration(c.rand.Int64N(int64(longestPause-shortestPause))), c.ask)
}

func (c *client) disconnect() {
	if c.server != nil {
		delete(c.server.web.connections, c.connection)
		c.server = nil
	}
}

// connect opens a connection to the holder, unless the client still has one, and reports whether that has worked.
func (c *client) connect() bool {
	if c.server != nil && c.server.hasClients() {
		return true
	}
	c.disconnect()
	holder := slices.IndexFunc(c.world.Hosts, (*Host).hasClients)
	if holder < 0 {
		return false
	}
	c.server = c.world.Hosts[holder]
	c.connections++
	c.connection = c.connections
	if c.server.web.connections == nil {
		c.server.web.connections = healthcheck.Connections{}
	}
	return true
}

func (c *client) count(delivered, received uint64) {
	counts := c.server.web.connections[c.connection]
	counts.Delivered += delivered
	counts.Received += received
	c.server.web.connections[c.connection] = counts
}

func (c *client) ask() {
	if *c.left {
		c.disconnect()
		return
	}
	if !c.connect() {
		c.pause()
		return
	}
	c.count(0, 1)
	length := max(c.Download, pageTakes)
	if c.Static {
		c.receive(length, func() {})
		return
	}
	r := &request{work: func(done func()) { c.receive(length, done) }, end: c.takeResponse}
	c.server.serve(r)
	if !r.over {
		c.world.After(clientPatience, func() { r.finish(dropped) })
	}
}

func (c *client) takeResponse(with response) {
	if with >= http.StatusOK {
		c.count(1, 0)
	} else {
		c.disconnect()
	}
	c.pause()
}

// receive takes the parts of an answer, and calls done when the answer is complete or broken off. A move of the VIP breaks it off.
func (c *client) receive(remaining time.Duration, done func()) {
	c.world.After(pageTakes, func() {
		is := c.server.impaired
		sourceFails := is.Refuses || (!c.Static && (is.Hangs || is.ErrorStatus != 0))
		if sourceFails || *c.left || !c.server.hasClients() {
			c.disconnect()
			done()
			c.pause()
			return
		}
		c.count(1, 0)
		if remaining > pageTakes {
			c.receive(remaining-pageTakes, done)
			return
		}
		if c.Download > 0 && !c.Static {
			c.Downloads++
		}
		done()
		c.pause()
	})
}
