/** E-mail with its attachments: single messages (.eml), mailboxes (.mbox) and Outlook messages (.msg). */
import { decompressRTF } from '@kenjiuno/decompressrtf';
import msgReader, { type FieldsData } from '@kenjiuno/msgreader';
import PostalMime, { type Address } from 'postal-mime';
import { decodeText } from '../../../../protocol/text/index.ts';
import {
  type Block,
  type Content,
  type Entry,
  extractionLimits,
  type Reading,
  Unreadable,
} from './extracted.ts';
import { readRtf } from './office/read-rtf.ts';
import { readHtml } from './read-html.ts';
import { readText } from './read-text.ts';

interface Message {
  readonly subject: string | undefined;
  readonly date: string | undefined;
  readonly people: Readonly<Record<'From' | 'To' | 'Cc', string>>;
  readonly body: readonly Block[];
  readonly entries: readonly Entry[];
}

/** The module is CommonJS, so its default export is wrapped or not, depending on the loader. */
const MsgReader = msgReader.default ?? msgReader;
/** A smaller picture inside the text is a logo in a signature. */
const pictureBytesMin = 20_000;

export async function readEml(bytes: Buffer, reading: Reading): Promise<Content> {
  const isWide = bytes.subarray(0, 8).includes(0);
  // Old Macintosh programs end lines with a carriage return alone.
  const lines = bytes.includes(10) ? bytes : bytes.map((byte) => (byte === 13 ? 10 : byte));
  const mail = await PostalMime.parse(isWide ? (decodeText(bytes)?.text ?? bytes) : lines, {
    rfc822Attachments: true,
  });
  const write = (addresses: readonly (Address | undefined)[] = []): string =>
    addresses
      .map((address) =>
        address?.group ? write(address.group) : writePerson(address?.name, address?.address),
      )
      .join(', ');
  const entries = mail.attachments.flatMap(({ filename, mimeType, content, related }, at) => {
    const data = Buffer.from(content as ArrayBuffer);
    if (/pkcs7-mime|pgp-encrypted/.test(mimeType)) {
      throw new Unreadable('is encrypted, or signed in a form that hides its text');
    }
    if (/(pkcs7|pgp)-signature/.test(mimeType)) return [];
    if (related && mimeType.startsWith('image/') && data.length < pictureBytesMin) {
      reading.pictures.add('pictures');
      return [];
    }
    const extension = mimeType === 'message/rfc822' ? 'eml' : mimeType.split('/')[1];
    return [{ name: filename || `attachment-${at + 1}.${extension}`, open: () => data }];
  });
  // The plain alternative loses tables and superscripts, and sometimes is only a note that the mail needs HTML.
  const html = mail.html === undefined ? [] : readHtml(mail.html, reading).blocks;
  return toContent({
    subject: mail.subject,
    date: mail.headers.find(({ key }) => key === 'date')?.value,
    people: { From: write([mail.from]), To: write(mail.to), Cc: write(mail.cc) },
    body: html.length > 0 ? html : readBody(mail.text),
    entries,
  });
}

/** Each message becomes an entry, so that it has its own title and date. @see RFC 4155 */
export function readMbox(bytes: Buffer): Content {
  const messages = bytes
    .toString('latin1')
    // Each message begins with a line such as `From ann@example.com Mon Jan 1 09:30:00 2024`, and then a
    // header.
    .split(/^From \S+ [^\n]*\d\d:\d\d[^\n]*\n(?=[!-9;-~]+:)/m)
    .filter((message) => message.trim() !== '');
  const { messagesMax } = extractionLimits;
  if (messages.length > messagesMax) {
    throw new Unreadable(`has more than the limit of ${messagesMax} messages`);
  }
  const entries = messages.map((message, at) => ({
    name: `message-${at + 1}.eml`,
    open: () => Buffer.from(message.replaceAll(/^>(>*From )/gm, '$1'), 'latin1'),
  }));
  return { blocks: [], entries };
}

export function readMsg(bytes: Buffer, reading: Reading): Content {
  const reader = new MsgReader(new DataView(new Uint8Array(bytes).buffer));
  let mail = reader.getFileData();
  if (mail.error !== undefined) throw new Error(mail.error);
  // Messages of older programs store their text in a code page.
  const codePage = mail.messageCodepage ?? mail.internetCodepage;
  if (codePage !== undefined && codePage >= 874 && codePage <= 1258) {
    const decoding = new MsgReader(new DataView(new Uint8Array(bytes).buffer));
    decoding.parserConfig = { ansiEncoding: `cp${codePage}` };
    mail = decoding.getFileData();
  }
  const write = (type: FieldsData['recipType']) =>
    (mail.recipients ?? [])
      .filter(({ recipType = 'to' }) => recipType === type)
      .map(({ name, smtpAddress, email }) => writePerson(name, smtpAddress ?? email))
      .join(', ');
  const html = mail.bodyHtml ?? (mail.html && decodeText(mail.html)?.text);
  const rtf = mail.compressedRtf && Buffer.from(decompressRTF([...mail.compressedRtf]));
  const formatted = html ? readHtml(html, reading) : rtf && readRtf(rtf, reading);
  const entries = (mail.attachments ?? []).map((attachment, at) => ({
    name: attachment.innerMsgContent
      ? `attachment-${at + 1}.msg`
      : (attachment.fileName ?? attachment.fileNameShort ?? `attachment-${at + 1}`),
    open: () => Buffer.from(reader.getAttachment(attachment).content),
  }));
  return toContent({
    subject: mail.subject,
    date: mail.clientSubmitTime ?? mail.messageDeliveryTime,
    people: {
      From: writePerson(mail.senderName, mail.senderSmtpAddress ?? mail.senderEmail),
      To: write('to'),
      Cc: write('cc'),
    },
    body: formatted?.blocks.some((block) => 'rows' in block || block.text !== '')
      ? formatted.blocks
      : readBody(mail.body),
    entries,
  });
}

/** Exchange's internal addresses have no `@`, and mean nothing to a reader. */
const writePerson = (name = '', address = '') =>
  name && address.includes('@') && name !== address ? `${name} <${address}>` : name || address;

/** The line numbers of a decoded body do not match the file. */
const readBody = (text = '') => readText(text).blocks.map((block) => ({ ...block, line: undefined }));

function toContent({ subject, date, people, body, entries }: Message): Content {
  const fields = {
    Subject: subject,
    ...people,
    Date: date,
    Attachments: entries.map(({ name }) => name).join(', '),
  };
  const head = Object.entries(fields).flatMap(([name, value]) => (value ? [`${name}: ${value}`] : []));
  // Without its time zone, the date is the sender's day.
  const day = /\d{1,2} \w{3} \d{4}/.exec(date ?? '')?.[0];
  return {
    blocks: [{ text: head.join('\n') }, ...body],
    title: subject,
    date: new Date(day ? `${day} UTC` : (date ?? '')),
    entries,
  };
}
