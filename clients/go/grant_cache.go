package muniment

import (
	"strings"
	"sync"
)

const maxCachedGrants = 1024

// A grantCache remembers which grant the search found for each kind of access. An entry that is out of date does no
// harm: the permit's condition fails, and the search is repeated.
type grantCache struct {
	mu     sync.Mutex
	leaves map[grantKey]uint64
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

// get returns the leaf of the grant, or nil.
func (c *grantCache) get(access AccessExecuted) *uint64 {
	key := grantKeyOf(access)
	c.mu.Lock()
	defer c.mu.Unlock()

	if leaf, ok := c.leaves[key]; ok {
		return &leaf
	}
	return nil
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
		c.leaves = map[grantKey]uint64{}
	}
	if len(c.leaves) == maxCachedGrants {
		for other := range c.leaves {
			delete(c.leaves, other)
			break
		}
	}
	c.leaves[key] = *leaf
}
