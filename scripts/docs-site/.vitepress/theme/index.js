/** The default theme, with diagrams, and with one choice of language for all tabs. */
import { onContentUpdated } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { onMounted } from 'vue';
import { MermaidDiagram } from './mermaid-diagram.js';
import './style.css';

const languageKey = 'ampmesh-language';

function showChosenLanguage() {
  const language = localStorage.getItem(languageKey);
  // VitePress scrolls to each tab that is clicked.
  const { scrollX, scrollY } = window;

  for (const label of document.querySelectorAll('.vp-code-group label')) {
    if (label.textContent === language && !label.control.checked) label.control.click();
  }
  window.scrollTo(scrollX, scrollY);
}

function chooseLanguage({ target }) {
  if (!target.matches('.vp-code-group label')) return;

  // The blocks above change their height, so the clicked tab would move away.
  const top = target.getBoundingClientRect().top;
  localStorage.setItem(languageKey, target.textContent);
  showChosenLanguage();
  window.scrollBy(0, target.getBoundingClientRect().top - top);
}

export default {
  extends: DefaultTheme,
  enhanceApp({ app }) {
    app.component('MermaidDiagram', MermaidDiagram);
  },
  setup() {
    onMounted(() => window.addEventListener('click', chooseLanguage));
    onContentUpdated(showChosenLanguage);
  },
};
