/** Plants bugs in a node: it throws on a message whose content names the place. A real node imports this first. */
import { DeliveryService } from '../../../node/runtime/delivery/delivery-service.ts';
import { CapabilityService } from '../../../node/runtime/discovery/index.ts';

const { submit, arrive } = DeliveryService.prototype;
const { announce } = CapabilityService.prototype;

function failOn(text: string, place: string): void {
  if (text.includes(`fail at ${place}`)) throw new Error(`planted at ${place}`);
}

/** Each exception comes after the work, so that the turn has writes to drop. Returns a function that removes them. */
export function plantExceptions(): () => void {
  DeliveryService.prototype.submit = function (message, receivers) {
    submit.call(this, message, receivers);
    failOn(message.text, 'the sender');
  };
  DeliveryService.prototype.arrive = function (message, ...rest) {
    arrive.call(this, message, ...rest);
    failOn(message.text, 'the receiver');
  };
  CapabilityService.prototype.announce = function (agent, claim) {
    failOn(JSON.stringify(claim), 'the join');
    return announce.call(this, agent, claim);
  };

  return () => {
    Object.assign(DeliveryService.prototype, { submit, arrive });
    Object.assign(CapabilityService.prototype, { announce });
  };
}

if (process.argv[2] === 'node') plantExceptions();
