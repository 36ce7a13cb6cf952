// Save as app/users/[id]/route.ts
import { Mails, Users } from "../../../lib/definitions";
import { errorResponse, getNode } from "../../../lib/mosaik";

type Context = { params: Promise<{ id: string }> };

export async function PUT(request: Request, { params }: Context) {
  const { id } = await params;
  const body = await request.json().catch(() => null);
  try {
    const node = await getNode();
    await node.transaction(async (tx) => {
      await tx.open(Users).set(id, body); // the schema validates the body
      await tx.open(Mails).add({ to: body.email }, { id: `welcome:${id}` });
    });
    return new Response(null, { status: 204 });
  } catch (error) {
    return errorResponse(error);
  }
}

export async function GET(_request: Request, { params }: Context) {
  const { id } = await params;
  try {
    const node = await getNode();
    const users = await node.open(Users);
    const user = await users.get(id);
    return user ? Response.json(user) : Response.json({ code: "NOT_FOUND" }, { status: 404 });
  } catch (error) {
    return errorResponse(error);
  }
}
