# One image runs the API, the workers and the data nodes.
FROM node:24-slim
ENV NODE_ENV=production PATH=/app/node_modules/.bin:$PATH
WORKDIR /app
COPY . .
RUN --mount=type=cache,target=/root/.npm npm install --omit=dev
RUN install -d -o node -g node /data
USER node
CMD ["node", "src/api.ts"]
