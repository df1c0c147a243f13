/** Draws a `mermaid` block in the browser. Only a page that has a diagram loads the library. */
import { useData, withBase } from 'vitepress';
import { defineComponent, h, onMounted, ref, watch } from 'vue';

let loading;
let drawnCount = 0;

function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.js');
    script.onload = () => resolve(window.mermaid);
    script.onerror = reject;
    document.head.append(script);
  });
  return loading;
}

export const MermaidDiagram = defineComponent({
  props: { code: String },
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');

    async function draw() {
      const mermaid = await loadMermaid();
      mermaid.initialize({
        startOnLoad: false,
        theme: isDark.value ? 'dark' : 'neutral',
        sequence: { mirrorActors: false },
      });
      drawnCount += 1;
      svg.value = (await mermaid.render(`diagram-${drawnCount}`, decodeURIComponent(props.code))).svg;
    }

    onMounted(draw);
    watch(isDark, draw);
    return () => h('div', { class: 'diagram', innerHTML: svg.value });
  },
});
