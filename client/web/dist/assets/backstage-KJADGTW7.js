import{a,b,c}from"./chunk-KOF4FESK.js";import"./chunk-XO5WV4JS.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
