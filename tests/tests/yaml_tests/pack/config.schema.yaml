region: {type: string, default: eu}
