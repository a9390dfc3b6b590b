return { f = type }
