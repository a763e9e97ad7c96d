"""Every operation, written once as a coroutine for both the blocking and the asyncio classes."""
