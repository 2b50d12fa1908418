interface Props { id: string; idIfInteger: string | null; onOpen: (() => void) | undefined }

/** A grain's ID. It opens the grain's state, if it has one. */
export function GrainName({ id, idIfInteger, onOpen }: Props) {
  const name = <bdi class="mono grain-id">{id}</bdi>;
  return (
    <>
      {onOpen ? <button type="button" class="link" aria-haspopup="dialog" onClick={onOpen}>{name}</button> : name}
      {idIfInteger !== null && <small class="line">As Orleans stores it. With integer keys, it is <bdi>{idIfInteger}</bdi></small>}
    </>
  );
}
