import{a,b,c}from"./chunk-6BMHRTVC.js";import"./chunk-W5YQQQL4.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
