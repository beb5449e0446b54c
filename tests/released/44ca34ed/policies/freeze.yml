frozen: false
limits: {voters: 5, share: 0.5, owner: null}
