import { createServer } from "node:http"
import { buffer } from "node:stream/consumers"
import { Webhook } from "standardwebhooks"

const hook = new Webhook(process.env.WEBHOOK_SECRET)
createServer(async (request, response) => {
  try {
    const body = await buffer(request) // concatenates bytes: a character can span two chunks
    console.log(hook.verify(body, request.headers))
    response.writeHead(204).end()
  } catch {
    response.writeHead(401).end()
  }
}).listen(process.env.PORT ?? 8000)
