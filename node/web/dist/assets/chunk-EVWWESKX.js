import{b as n,c as i}from"./chunk-VR7R2AEG.js";var r=t=>`rotunda.invitation.${t}`;function s(t,o){i(r(t),o)}function a(t){return n(r(t))??""}export{s as a,a as b};
