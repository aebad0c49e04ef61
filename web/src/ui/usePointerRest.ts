import { type PointerEvent, useRef } from "react";

/** Time without a movement of the pointer after which the rows below it may move. */
export const POINTER_REST = 1000;

/** Returns a handler for the pointer's movements in a list, and a function that tells whether the pointer rests. */
export function usePointerRest(): [onPointerMove: (event: PointerEvent) => void, isAtRest: () => boolean] {
  const movedAt = useRef(Number.NEGATIVE_INFINITY);
  const onPointerMove = ({ movementX, movementY, timeStamp }: PointerEvent): void => {
    // Some browsers also send this event when the page moves.
    if (movementX !== 0 || movementY !== 0) movedAt.current = timeStamp;
  };
  return [onPointerMove, () => performance.now() - movedAt.current > POINTER_REST];
}
