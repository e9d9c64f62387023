package muniment

import (
	"strings"
	"sync"
	"time"
)

const (
	maxCachedGrants = 1024
	// Both sides of an exchange must cite the same grant, so each must soon notice a newer one.
	grantLifetime = time.Second
	// Only the own nodes search, and a client with a bound key must get permits while they are down.
	refreshPatience = time.Second
)

// A grantCache remembers for a moment which grant the search found for each kind of access.
type grantCache struct {
	mu     sync.Mutex
	leaves map[grantKey]cachedGrant
}

type cachedGrant struct {
	leaf    uint64
	foundAt time.Time
}

type grantKey struct {
	side                                        Side
	provider, consumer, dataSet, purpose, items string
}

// grantKeyOf needs the items in order.
func grantKeyOf(access AccessExecuted) grantKey {
	return grantKey{
		side:     access.Side,
		provider: access.Provider,
		consumer: access.Consumer,
		dataSet:  access.DataSet,
		purpose:  access.Purpose,
		items:    strings.Join(access.Items, "\x00"),
	}
}

// get returns the leaf of the grant, or nil, and whether it is recent enough to cite without a search.
func (c *grantCache) get(access AccessExecuted) (leaf *uint64, isRecent bool) {
	key := grantKeyOf(access)
	c.mu.Lock()
	defer c.mu.Unlock()

	if cached, ok := c.leaves[key]; ok {
		return &cached.leaf, time.Since(cached.foundAt) < grantLifetime
	}
	return nil, false
}

// set remembers a grant, or forgets it if the leaf is nil. A full cache drops an arbitrary entry.
func (c *grantCache) set(access AccessExecuted, leaf *uint64) {
	key := grantKeyOf(access)
	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.leaves, key)
	if leaf == nil {
		return
	}

	if c.leaves == nil {
		c.leaves = map[grantKey]cachedGrant{}
	}
	if len(c.leaves) == maxCachedGrants {
		for other := range c.leaves {
			delete(c.leaves, other)
			break
		}
	}
	c.leaves[key] = cachedGrant{leaf: *leaf, foundAt: time.Now()}
}
