// Only large buffers are freed in production. Here buffers of every size are, so that any test fails if it leads the
// code to read bytes that it has freed. See packages/primitives/src/limits/owned-bytes.ts.
Reflect.set(globalThis, Symbol.for("mosaik.tests.freedBytesMin"), 0);
