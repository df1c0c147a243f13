/** Converts between text and legacy encodings without Node's `Buffer`, so that the client loads in a browser. */

/** Characters for the bytes 128 to 255, for code pages that `TextDecoder` lacks or gets wrong. */
const upperHalves: Readonly<Record<string, string>> = {
  cp850:
    'ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\u00ad±‗¾¶§÷¸°¨·¹³²■\u00a0',
  cp852:
    'ÇüéâäůćçłëŐőîŹÄĆÉĹĺôöĽľŚśÖÜŤťŁ×čáíóúĄąŽžĘę¬źČş«»░▒▓│┤ÁÂĚŞ╣║╗╝Żż┐└┴┬├─┼Ăă╚╔╩╦╠═╬¤đĐĎËďŇÍÎě┘┌█▄ŢŮ▀ÓßÔŃńňŠšŔÚŕŰýÝţ´\u00ad˝˛ˇ˘§÷¸°¨˙űŘř■\u00a0',
  // Some releases of Node 22 decode this label as Latin-1, which loses the euro sign and curly quotes.
  'windows-1252': `€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ${String.fromCharCode(...byteRange(160))}`,
};

function byteRange(first: number): Uint8Array {
  return Uint8Array.from({ length: 256 - first }, (_, at) => first + at);
}

/** Decodes `bytes` in a known encoding. Returns `undefined` if the platform does not support the encoding. */
export function decodeAs(bytes: Uint8Array, encoding: string): string | undefined {
  const upper = upperHalves[encoding];
  if (upper !== undefined) {
    const units = new Uint16Array(bytes).map((byte) => (byte < 128 ? byte : upper.charCodeAt(byte - 128)));
    return new TextDecoder('utf-16le').decode(units);
  }
  try {
    return new TextDecoder(encoding === 'maccyrillic' ? 'x-mac-cyrillic' : encoding).decode(bytes);
  } catch {
    return undefined;
  }
}

/** Encodes `text` in a single-byte code page. A character that the code page lacks becomes `?`. */
export function encodeAs(text: string, encoding: string): Uint8Array {
  const bytes = new Map([...(decodeAs(byteRange(0), encoding) ?? '')].map((char, byte) => [char, byte]));
  return Uint8Array.from(text, (char) => bytes.get(char) ?? 0x3f);
}
